// Package olddata has only tests. They open what each release has stored, and check that all
// of it is there.
//
// Each archive in testdata was written by the release in its name. It has the directories of
// the stopped servers 1, 2 and 4, a backup, a session file with a pending write, and
// expected.json: the keys, and the answers of that release to requests that are sent again.
// Server 4 has replaced server 3. Servers 1 and 2 have snapshots of different entries and a log
// after them. Server 4 has only a log. From 0.3 on an archive also has transactions, adds,
// TTLs, renewals and raised limits.
//
// Add an archive for each release. Never change one.
package olddata
