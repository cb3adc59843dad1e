// Package olddata has only tests. They open data that each release has stored, and check that the
// current code can still read all of it.
//
// Each archive in testdata was written by the release in its name. It has the data directories of
// the stopped servers 1, 2 and 4, a backup, a session file with a pending write, and expected.json.
// That file lists the keys, and the answers that the release gave to retried requests. Server 4 has
// replaced server 3. Servers 1 and 2 have snapshots at different indexes, each followed by a log.
// Server 4 has only a log. From release 0.3 on, an archive also has transactions, adds, TTLs,
// renewals and raised limits.
//
// `make guard` adds a release's archive, with the generator in generate_long_test.go.
// Never change an existing archive.
package olddata
