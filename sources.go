// Package raftkv carries the sources of this module, so that an installed raftlab needs no clone.
//
// The store is in the packages below: programs use [raftkv/kvclient] to talk to a cluster, and
// [raftkv/kvservice] to run a server. CONTRIBUTING.md has a map.
package raftkv

import "embed"

// Sources are the files of this module as they were when the program was built. The nested
// modules, such as those in engines, are not among them: the go command cannot embed them.
//
// The list does not name whole folders where a reader may keep notes, because a single file with a name
// such as "Ann's notes.md" in an embedded folder stops the build. `.ci/sources write` updates the list.
//
//go:embed .ci/compose .ci/container .ci/install .ci/lint .ci/machines .ci/monitoring .ci/readme .ci/run .ci/sources .ci/upgrade
//go:embed .dockerignore .github/workflows/long.yml .github/workflows/pages.yml .github/workflows/test.yml .golangci.yml CHANGELOG.md
//go:embed CONTRIBUTING.md Dockerfile LICENSE Makefile README.md api/*.go cmd/raftkv/*.go cmd/raftkv/internal/demo/*.go
//go:embed cmd/raftkv/internal/job/*.go cmd/raftkv/internal/records/*.go cmd/raftkv/page/*.go cmd/raftkv/page/files/explore.css
//go:embed cmd/raftkv/page/files/explore.html cmd/raftkv/page/files/explore.js cmd/raftkv/page/files/index.html
//go:embed cmd/raftkv/page/files/inside.js cmd/raftkv/page/files/live.js cmd/raftkv/page/files/page.css cmd/raftkv/page/files/picture.js
//go:embed cmd/raftkv/page/files/runs.js cmd/raftkv/page/files/sequence.css cmd/raftkv/page/files/sequence.js
//go:embed cmd/raftkv/page/files/suggest.js cmd/raftkv/page/files/timeline.js cmd/raftkv/testdata cmd/raftlab/*.go compose.yaml
//go:embed docs/README.md docs/architecture.md docs/bank/*.go docs/bothways/*.go docs/bothways/README.md
//go:embed docs/chapters/00-before-you-begin.md docs/chapters/00-what-can-go-wrong.md docs/chapters/01-a-world-you-control.md
//go:embed docs/chapters/02-elections.md docs/chapters/03-commands.md docs/chapters/04-persistence.md
//go:embed docs/chapters/05-a-key-value-service.md docs/chapters/06-linearizability.md docs/chapters/07-exactly-once.md
//go:embed docs/chapters/07b-add-a-command.md docs/chapters/08-snapshots.md docs/chapters/09-reads.md docs/chapters/10-membership.md
//go:embed docs/chapters/11-leadership-transfer.md docs/chapters/12-a-transfer-and-a-lock.md docs/cli.md docs/clients.md docs/demo.png
//go:embed docs/deploy/README.md docs/deploy/containers.md docs/deploy/grafana-dashboard.json docs/deploy/install
//go:embed docs/deploy/prometheus-alerts.yml docs/deploy/raftkv.service docs/divergences.md docs/drills.md docs/explore.md docs/figure2.md
//go:embed docs/figures/[a-z0-9]*.svg docs/figures/[a-z0-9]*.txt docs/formats.md docs/http.md docs/install.md docs/labs.md docs/once.md
//go:embed docs/operate.md docs/own-raft.md docs/performance.md docs/protocol/README.md docs/protocol/raft.py docs/questions.md
//go:embed docs/recipes.md docs/runbook.md docs/sessions.md docs/site.md docs/stories/README.md docs/stories/[a-z0-9]*.txt docs/teaching.md
//go:embed docs/testing.md docs/tour.md docs/upgrading.md docs/zoo/README.md docs/zoo/[a-z0-9]*.md examples/hello/*.go
//go:embed examples/payments/*.go examples/python/*.go examples/python/client.py examples/python/testdata go.mod go.sum internal/*.go
//go:embed internal/README.md internal/anyraft/*.go internal/anyraft/drive/*.go internal/anyraft/drive/locks/*.go internal/anyraft/testdata
//go:embed internal/book/*.go internal/book/files/front.css internal/book/files/front.html internal/book/files/front.js
//go:embed internal/book/files/page.html internal/book/files/search.js internal/book/files/site.css internal/book/files/site.js
//go:embed internal/bugs/*.go internal/bugs/hunt/*.go internal/chaos/*.go internal/chaos/app/*.go internal/chaos/app/chaos-app/*.go
//go:embed internal/clientchaos/*.go internal/core/*.go internal/deprecated/days/*.go internal/deprecated/mutants/*.go
//go:embed internal/deprecated/mutants/adapters/part1.go.txt internal/deprecated/mutants/adapters/part2.go.txt
//go:embed internal/deprecated/mutants/adapters/part3.go.txt internal/deprecated/mutants/adapters/part4.go.txt
//go:embed internal/deprecated/mutants/adapters/part5.go.txt internal/deprecated/search/*.go internal/dist/*.go internal/dist/readme.txt
//go:embed internal/explore/*.go internal/explore/testdata internal/explore/wasm/*.go internal/figure/*.go internal/invariant/*.go
//go:embed internal/kv/daemon/*.go internal/kv/disk/*.go internal/kv/hostport/*.go internal/kv/majority/*.go internal/kv/memory/*.go
//go:embed internal/kv/pages/*.go internal/kv/promise/*.go internal/kv/release/*.go internal/kv/setting/*.go
//go:embed internal/kv/setting/commands/*.go internal/kv/watch/*.go internal/labs/*.go internal/labs/fields/*.go internal/labs/grade/*.go
//go:embed internal/labs/grade/report.html internal/labs/grade/testdata internal/labs/judge/*.go internal/labs/kvwire/*.go
//go:embed internal/labs/mutate/*.go internal/labs/part1/checks.txt internal/labs/part1/cut.txt internal/labs/part1/program/*.go
//go:embed internal/labs/part1/variants internal/labs/part1/wrong internal/labs/part2/checks.txt internal/labs/part2/cut.txt
//go:embed internal/labs/part2/program/*.go internal/labs/part2/variants internal/labs/part2/wrong internal/labs/part3/checks.txt
//go:embed internal/labs/part3/cut.txt internal/labs/part3/program/*.go internal/labs/part3/variants internal/labs/part3/wrong
//go:embed internal/labs/part4/checks.txt internal/labs/part4/cut.txt internal/labs/part4/program/*.go internal/labs/part4/variants
//go:embed internal/labs/part4/wrong internal/labs/part5/checks.txt internal/labs/part5/cut.txt internal/labs/part5/program/*.go
//go:embed internal/labs/part5/variants internal/labs/part5/wrong internal/labs/part6/checks.txt internal/labs/part6/cut.txt
//go:embed internal/labs/part6/program/*.go internal/labs/part6/variants internal/labs/part6/wrong internal/labs/part7/checks.txt
//go:embed internal/labs/part7/cut.txt internal/labs/part7/program/*.go internal/labs/part7/variants internal/labs/part7/wrong
//go:embed internal/labs/part8/checks.txt internal/labs/part8/cut.txt internal/labs/part8/program/*.go internal/labs/part8/variants
//go:embed internal/labs/part8/wrong internal/labs/platform/*.go internal/labs/platform/marks.yml internal/labs/platform/run_autograder
//go:embed internal/labs/platform/setup.sh internal/labs/raftwire/*.go internal/labs/released.txt internal/labs/survivors.txt
//go:embed internal/labs/testdata internal/node/*.go internal/node/testdata internal/notices/*.go internal/olddata/*.go
//go:embed internal/olddata/testdata internal/parts/*.go internal/promised/*.go internal/promised/engines.txt internal/promised/go.txt
//go:embed internal/promised/http.txt internal/promised/raftkv.txt internal/promised/raftlab.txt internal/promised/testdata
//go:embed internal/scenario/*.go internal/scenario/testdata internal/shrink/*.go internal/sim/*.go internal/sim/model/*.go
//go:embed internal/testdata internal/trace/*.go internal/trace/scene/*.go internal/viewer/*.go kvclient/*.go kvclient/load/*.go
//go:embed kvclient/numbering/*.go kvclient/retry/*.go kvservice/*.go kvservice/kvtest/*.go kvservice/machine/*.go kvservice/openapi.json
//go:embed kvservice/replica/*.go kvservice/store/*.go kvservice/store/testdata kvservice/testdata kvservice/waiters/*.go once/*.go
//go:embed part1-election/*.go part1-election/README.md part1-election/serve/*.go part2-commands/*.go part2-commands/README.md
//go:embed part2-commands/serve/*.go part3-persistence/*.go part3-persistence/README.md part3-persistence/serve/*.go part4-kvservice/*.go
//go:embed part4-kvservice/README.md part4-kvservice/api/*.go part4-kvservice/kvclient/*.go part4-kvservice/kvservice/*.go
//go:embed part4-kvservice/serve/*.go part5-dedup/*.go part5-dedup/README.md part5-dedup/api/*.go part5-dedup/kvclient/*.go
//go:embed part5-dedup/kvservice/*.go part5-dedup/serve/*.go part6-snapshots/*.go part6-snapshots/README.md part6-snapshots/kvservice/*.go
//go:embed part6-snapshots/serve/*.go part7-reads/*.go part7-reads/README.md part7-reads/kvservice/*.go part7-reads/serve/*.go
//go:embed part8-membership/*.go part8-membership/README.md part8-membership/kvservice/*.go part8-membership/serve/*.go raft/*.go
//go:embed raft/certs/*.go raft/loop/*.go raft/server/*.go raft/storage/*.go raft/storage/simdisk/*.go raft/storage/testdata
//go:embed raft/transport/*.go raft/transport/testdata rafttest/*.go rafttest/bubble/*.go rafttest/lincheck/*.go rafttest/part1/*.go
//go:embed rafttest/part2/*.go rafttest/part3/*.go rafttest/part4/*.go rafttest/part5/*.go rafttest/part6/*.go rafttest/part7/*.go
//go:embed rafttest/part8/*.go rafttest/program/*.go rafttest/virtual/*.go sources.go sources_long_test.go
var Sources embed.FS
