# `make check` before each commit. The stages are those of CI;
# .ci/run says what each one does.

.PHONY: check test long fuzz gen tidy guard dist promise

check:
	.ci/run gofmt sources tidy tests slow vet lint race builds

test:
	go test ./...

# Both sets of checks, with more seeds.
long:
	SEEDS=20000 .ci/run default long

# Every fuzz target for a million runs.
fuzz:
	RUNS=1000000 .ci/run fuzz

# Everything that is generated and safe to overwrite. The list of sources comes first, because the tests do not
# compile while it names a removed file. The failing lines in breaks.md come last, because they take minutes.
gen:
	.ci/sources write
	go test -count=1 ./kvservice -run TestOpenAPIIsCurrent -update
	go test -count=1 ./internal/viewer -run TestFigures -update
	go test -count=1 ./internal/bugs -run TestTable -update
	go test -tags long -count=1 -timeout 30m -run TestBreaks ./internal/scenario -update

# Updates go.mod and go.sum in every module. Run it after you change a dependency.
tidy:
	.ci/tidy write

# Adds a release to the compatibility tests, as in `make guard COMMIT=1a2b3c4`. CONTRIBUTING.md has all the steps.
guard:
	.ci/guard "$(COMMIT)"

# Archives of both programs for Linux, macOS and Windows, in dist/.
dist:
	go run ./internal/dist

# Writes today's commands, flags, routes and metrics to internal/promised.
# One after the other, because raftlab embeds the lists while the tests write them.
promise:
	for folder in internal/promised cmd/raftkv cmd/raftlab; do go test -tags long -count=1 -run Promised ./$$folder -promise || exit; done
