// Package raftkv carries the sources of this module, so that an installed raftlab needs no clone.
//
// The store is in the packages below: programs use [raftkv/kvclient] to talk to a cluster, and
// [raftkv/kvservice] to run a server. CONTRIBUTING.md has a map.
package raftkv

import "embed"

// Sources are the files of this module as they were when the program was built. The nested
// modules, such as those in engines, are not among them: the go command cannot embed them.
//
// The list names no whole folder, because a single file with a name such as "Ann's notes.md" in an
// embedded folder stops the build. `.ci/sources write` updates the list.
//
//go:embed .ci/compose .ci/container .ci/install .ci/lint .ci/machines .ci/monitoring .ci/readme .ci/run .ci/sources .ci/upgrade
//go:embed .dockerignore .github/workflows/long.yml .github/workflows/pages.yml .github/workflows/test.yml .golangci.yml CHANGELOG.md
//go:embed CONTRIBUTING.md Dockerfile LICENSE Makefile README.md api/*.go cmd/raftkv/*.go cmd/raftkv/internal/demo/*.go
//go:embed cmd/raftkv/internal/job/*.go cmd/raftkv/internal/records/*.go cmd/raftkv/page/*.go cmd/raftkv/page/files/explore.css
//go:embed cmd/raftkv/page/files/explore.html cmd/raftkv/page/files/explore.js cmd/raftkv/page/files/index.html
//go:embed cmd/raftkv/page/files/inside.js cmd/raftkv/page/files/live.js cmd/raftkv/page/files/page.css cmd/raftkv/page/files/picture.js
//go:embed cmd/raftkv/page/files/runs.js cmd/raftkv/page/files/sequence.css cmd/raftkv/page/files/sequence.js
//go:embed cmd/raftkv/page/files/suggest.js cmd/raftkv/page/files/timeline.js cmd/raftkv/testdata/consul-dump.json
//go:embed cmd/raftkv/testdata/etcd-dump.json cmd/raftkv/testdata/session-1.json cmd/raftkv/testdata/session-2.json cmd/raftlab/*.go
//go:embed compose.yaml docs/README.md docs/architecture.md docs/bank/*.go docs/bothways/*.go docs/bothways/README.md
//go:embed docs/chapters/00-before-you-begin.md docs/chapters/00-what-can-go-wrong.md docs/chapters/01-a-world-you-control.md
//go:embed docs/chapters/02-elections.md docs/chapters/03-commands.md docs/chapters/04-persistence.md
//go:embed docs/chapters/05-a-key-value-service.md docs/chapters/06-linearizability.md docs/chapters/07-exactly-once.md
//go:embed docs/chapters/07b-add-a-command.md docs/chapters/08-snapshots.md docs/chapters/09-reads.md docs/chapters/10-membership.md
//go:embed docs/chapters/11-leadership-transfer.md docs/chapters/12-a-transfer-and-a-lock.md docs/cli.md docs/clients.md docs/demo.png
//go:embed docs/deploy/README.md docs/deploy/containers.md docs/deploy/grafana-dashboard.json docs/deploy/install
//go:embed docs/deploy/prometheus-alerts.yml docs/deploy/raftkv.service docs/divergences.md docs/drills.md docs/explore.md docs/figure2.md
//go:embed docs/figures/command.svg docs/figures/duplicate.svg docs/figures/election.svg docs/figures/figure8.svg docs/figures/foobarbar.svg
//go:embed docs/figures/late-timeout-now.svg docs/figures/late-votes.svg docs/figures/layers.svg docs/figures/leader-leaves.svg
//go:embed docs/figures/learner.svg docs/figures/lease-ends.svg docs/figures/log.svg docs/figures/lost-answer.svg
//go:embed docs/figures/old-answer.svg docs/figures/one-vote.svg docs/figures/own-entry.svg docs/figures/prevote.svg docs/figures/put.svg
//go:embed docs/figures/read.svg docs/figures/restart.svg docs/figures/roles.svg docs/figures/runs.txt docs/figures/short-message.svg
//go:embed docs/figures/snapshot-parts.svg docs/figures/snapshot.svg docs/figures/split-vote.svg docs/figures/the-other-four.svg
//go:embed docs/figures/transfer.svg docs/figures/two-disks.svg docs/figures/two-leaders.svg docs/figures/two-majorities.svg
//go:embed docs/figures/vote-on-disk.svg docs/formats.md docs/http.md docs/install.md docs/labs.md docs/machine.md docs/once.md
//go:embed docs/operate.md docs/own-raft.md docs/performance.md docs/protocol/README.md docs/protocol/raft.py docs/questions.md
//go:embed docs/recipes.md docs/runbook.md docs/sessions.md docs/site.md docs/stories/README.md docs/stories/ack-of-earlier-leadership.txt
//go:embed docs/stories/ack-waits-for-disk.txt docs/stories/already-there.txt docs/stories/append-below-beginning.txt docs/stories/apply.txt
//go:embed docs/stories/asked-twice.txt docs/stories/backlog.txt docs/stories/bad-configuration.txt
//go:embed docs/stories/boundary-of-another-term.txt docs/stories/came-another-way.txt docs/stories/candidate-meets-leader.txt
//go:embed docs/stories/candidate.txt docs/stories/change-asked-twice.txt docs/stories/commit-what-matches.txt docs/stories/compacted.txt
//go:embed docs/stories/configuration-overwritten.txt docs/stories/crash-while-installing.txt docs/stories/cut-off-read.txt
//go:embed docs/stories/damaged-snapshot.txt docs/stories/deposed-leader-writes.txt docs/stories/doubled-part.txt
//go:embed docs/stories/empty-entry.txt docs/stories/figure7.txt docs/stories/figure8-e.txt docs/stories/figure8.txt
//go:embed docs/stories/follower-answers.txt docs/stories/follower-does-not-answer.txt docs/stories/forgetful-follower.txt
//go:embed docs/stories/heartbeats.txt docs/stories/hole.txt docs/stories/install-while-applying.txt docs/stories/join-by-snapshot.txt
//go:embed docs/stories/joint-left-by-the-next.txt docs/stories/joint-left-once.txt docs/stories/joint.txt
//go:embed docs/stories/kept-for-the-slow.txt docs/stories/knows-it-was-added.txt docs/stories/late-acks.txt
//go:embed docs/stories/late-own-snapshot.txt docs/stories/late-prevote.txt docs/stories/late-timeout-now.txt docs/stories/late-vote.txt
//go:embed docs/stories/later-term-beats-length.txt docs/stories/leader-is-sticky.txt docs/stories/leader-leaves.txt
//go:embed docs/stories/leader-writes-while-sending.txt docs/stories/learned-term.txt docs/stories/learner-catches-up.txt
//go:embed docs/stories/learner-waits.txt docs/stories/learners-do-not-count.txt docs/stories/lease.txt docs/stories/log-decides.txt
//go:embed docs/stories/longest-log-has-left.txt docs/stories/lost-disk-and-vote.txt docs/stories/lost-disk.txt docs/stories/majority.txt
//go:embed docs/stories/new-majority-away.txt docs/stories/newer-term.txt docs/stories/old-ack-confirms-nothing.txt
//go:embed docs/stories/old-commit.txt docs/stories/old-heartbeat.txt docs/stories/old-request.txt docs/stories/older-snapshot.txt
//go:embed docs/stories/one-change-at-a-time.txt docs/stories/one-vote.txt docs/stories/overwritten.txt docs/stories/own-entry-first.txt
//go:embed docs/stories/partial-partition.txt docs/stories/prevote-checks-log.txt docs/stories/prevote.txt docs/stories/quorum-check.txt
//go:embed docs/stories/read-before-own-entry.txt docs/stories/read-of-deposed-leader.txt docs/stories/read-waits-for-machine.txt
//go:embed docs/stories/read.txt docs/stories/reads-share-a-round.txt docs/stories/removed-hears-of-it.txt docs/stories/removed-server.txt
//go:embed docs/stories/repair.txt docs/stories/resigned-leader.txt docs/stories/restart-from-snapshot.txt
//go:embed docs/stories/restart-mid-snapshot.txt docs/stories/restart.txt docs/stories/restarted-voter.txt docs/stories/roles-survive.txt
//go:embed docs/stories/rounds-overlap.txt docs/stories/short-message.txt docs/stories/silence.txt docs/stories/single-server.txt
//go:embed docs/stories/snapshot-ack-lost.txt docs/stories/snapshot-in-parts.txt docs/stories/split-vote.txt docs/stories/stale-timer.txt
//go:embed docs/stories/sticky.txt docs/stories/submit.txt docs/stories/suffix-kept.txt docs/stories/timeout-now-after-restart.txt
//go:embed docs/stories/transfer-aborted.txt docs/stories/transfer-ends-lease.txt docs/stories/transfer-ends-with-leadership.txt
//go:embed docs/stories/transfer-to-whom.txt docs/stories/transfer-waits.txt docs/stories/transfer.txt docs/stories/unsaved-vote.txt
//go:embed docs/stories/vote-survives-crash.txt docs/stories/vote-survives-stepping-down.txt docs/stories/window.txt docs/teaching.md
//go:embed docs/testing.md docs/tour.md docs/upgrading.md docs/zoo/README.md docs/zoo/abandoned-request-still-sent.md
//go:embed docs/zoo/ack-before-sync.md docs/zoo/ack-of-earlier-leadership.md docs/zoo/acked-past-an-open-number.md
//go:embed docs/zoo/always-truncate.md docs/zoo/anonymous-writes-share-a-session.md docs/zoo/answers-share-a-struct.md
//go:embed docs/zoo/any-change-forgets-the-stores.md docs/zoo/any-question-confirms-the-leader.md docs/zoo/append-not-saved.md
//go:embed docs/zoo/backlog-without-end.md docs/zoo/batch-judged-by-its-first.md docs/zoo/batch-limit-stops-replication.md
//go:embed docs/zoo/batch-skips-large-entry.md docs/zoo/boundary-entry-kept.md docs/zoo/boundary-term-forgotten.md
//go:embed docs/zoo/candidate-ignores-the-leader.md docs/zoo/candidate-waits-forever.md docs/zoo/caught-up-by-its-own-log.md
//go:embed docs/zoo/change-before-own-entry.md docs/zoo/change-for-another-configuration.md docs/zoo/client-ids-from-a-counter.md
//go:embed docs/zoo/command-accepted-and-forgotten.md docs/zoo/commit-index-goes-back.md docs/zoo/commit-past-last-new-entry.md
//go:embed docs/zoo/commit-waits-for-apply.md docs/zoo/compaction-outruns-the-follower.md docs/zoo/condition-before-the-session.md
//go:embed docs/zoo/configuration-from-commit-on.md docs/zoo/conflict-hint-makes-no-progress.md docs/zoo/conflicting-entry-kept.md
//go:embed docs/zoo/damage-taken-for-a-torn-tail.md docs/zoo/damaged-snapshot-published.md docs/zoo/default-reads-trust-clocks.md
//go:embed docs/zoo/deposed-leader-denies-a-write.md docs/zoo/directory-not-synced.md docs/zoo/double-vote.md docs/zoo/doubled-part-taken.md
//go:embed docs/zoo/dropped-result-executed-again.md docs/zoo/duplicate-without-answer.md docs/zoo/duplicates-by-flag.md
//go:embed docs/zoo/election-restarts-a-lifetime.md docs/zoo/evicted-in-the-order-of-a-map.md docs/zoo/failed-cas-not-recorded.md
//go:embed docs/zoo/figure8-old-term-commit.md docs/zoo/first-copy-answered-only.md docs/zoo/fixed-election-timeout.md
//go:embed docs/zoo/follower-answers-reads.md docs/zoo/follower-reads-under-a-lease.md docs/zoo/forgetful-follower-trusted.md
//go:embed docs/zoo/forwards-forwarded-requests.md docs/zoo/full-store-denies-a-repetition.md docs/zoo/full-table-forgets-chosen-ids.md
//go:embed docs/zoo/half-a-transaction.md docs/zoo/half-is-a-majority.md docs/zoo/hung-server-asked-first.md
//go:embed docs/zoo/issued-id-opens-itself.md docs/zoo/joint-left-only-by-its-author.md docs/zoo/joint-left-twice.md
//go:embed docs/zoo/kept-log-of-a-fixed-size.md docs/zoo/keys-expire-by-the-local-clock.md docs/zoo/keys-share-the-clients-ids.md
//go:embed docs/zoo/keys-take-the-place-of-sessions.md docs/zoo/last-attempt-decides.md docs/zoo/last-entry-not-restored.md
//go:embed docs/zoo/last-use-not-in-the-snapshot.md docs/zoo/last-use-noted-before-commit.md docs/zoo/late-lower-number-swallowed.md
//go:embed docs/zoo/late-timeout-now-obeyed.md docs/zoo/later-pages-skip-the-read-index.md docs/zoo/leader-contact-never-expires.md
//go:embed docs/zoo/leader-counts-unsaved-copy.md docs/zoo/leader-grants-pre-votes.md docs/zoo/leader-ignores-newer-term.md
//go:embed docs/zoo/leader-that-leaves-falls-silent.md docs/zoo/learner-campaigns.md docs/zoo/learners-counted.md
//go:embed docs/zoo/lease-back-after-an-abort.md docs/zoo/lease-counted-from-the-answer.md docs/zoo/lease-from-an-unanswered-round.md
//go:embed docs/zoo/lease-kept-after-timeout-now.md docs/zoo/lease-seen-after-timeout-now.md docs/zoo/length-believed.md
//go:embed docs/zoo/loading-follower-taken-for-dead.md docs/zoo/log-reset-not-saved.md docs/zoo/log-time-goes-back.md
//go:embed docs/zoo/longest-log-may-not-campaign.md docs/zoo/lost-answer-called-not-leader.md docs/zoo/lost-leadership-called-failure.md
//go:embed docs/zoo/lost-reply-called-not-sent.md docs/zoo/malformed-command-panics.md docs/zoo/match-index-from-own-log.md
//go:embed docs/zoo/match-index-goes-back.md docs/zoo/merged-save-loses-entries.md docs/zoo/new-disk-not-announced.md
//go:embed docs/zoo/new-leader-answers-at-once.md docs/zoo/new-leader-keeps-quiet.md docs/zoo/new-voter-at-once.md
//go:embed docs/zoo/new-voters-decide-alone.md docs/zoo/newer-answer-for-older-number.md docs/zoo/no-dedup.md docs/zoo/no-empty-entry.md
//go:embed docs/zoo/no-joint-configuration.md docs/zoo/no-place-for-the-next-request.md docs/zoo/no-prevlogterm-check.md
//go:embed docs/zoo/no-quorum-check.md docs/zoo/no-stickiness.md docs/zoo/no-sync.md docs/zoo/number-used-twice.md
//go:embed docs/zoo/old-leader-expires-a-live-key.md docs/zoo/old-leader-obeyed.md docs/zoo/older-snapshot-replaces-newer-state.md
//go:embed docs/zoo/one-round-confirms-all-reads.md docs/zoo/only-new-writes-keep-a-session.md
//go:embed docs/zoo/only-the-snapshot-ends-the-sending.md docs/zoo/pre-vote-ignores-log.md docs/zoo/pre-vote-of-an-earlier-round.md
//go:embed docs/zoo/prev-index-without-term.md docs/zoo/quorum-check-counts-learners.md docs/zoo/quorum-check-remembers-all.md
//go:embed docs/zoo/read-answered-before-applied.md docs/zoo/read-before-own-entry.md docs/zoo/read-confirmed-by-an-old-answer.md
//go:embed docs/zoo/read-without-a-round.md docs/zoo/reads-left-waiting.md docs/zoo/refusal-not-sent.md
//go:embed docs/zoo/refusal-overtakes-an-attempt.md docs/zoo/refused-vote-resets-timer.md docs/zoo/regained-leadership-unnoticed.md
//go:embed docs/zoo/register-after-submit.md docs/zoo/removed-server-deposes-leaders.md docs/zoo/renewal-needs-no-room.md
//go:embed docs/zoo/reported-duplicate-not-applied.md docs/zoo/restart-believes-its-log.md docs/zoo/restarted-voter-impatient.md
//go:embed docs/zoo/results-fill-the-memory.md docs/zoo/retry-under-a-new-number.md docs/zoo/retry-without-pause.md
//go:embed docs/zoo/returned-server-believed.md docs/zoo/rounds-of-the-last-leader.md docs/zoo/save-error-swallowed.md
//go:embed docs/zoo/sessions-expire-by-the-local-clock.md docs/zoo/sessions-wait-for-a-write.md docs/zoo/single-voter-before-save.md
//go:embed docs/zoo/slow-snapshot-replaces-newer.md docs/zoo/snapshot-acknowledged-too-early.md
//go:embed docs/zoo/snapshot-goes-on-at-the-old-offset.md docs/zoo/snapshot-installed-beside-the-apply-loop.md
//go:embed docs/zoo/snapshot-labelled-newer-than-its-state.md docs/zoo/snapshot-not-synced.md docs/zoo/snapshot-of-the-running-state.md
//go:embed docs/zoo/snapshot-then-entries-again.md docs/zoo/snapshot-wipes-suffix.md docs/zoo/snapshot-without-configuration-index.md
//go:embed docs/zoo/snapshot-without-configuration.md docs/zoo/snapshot-without-sessions.md docs/zoo/stale-timer-event.md
//go:embed docs/zoo/stale-vote-counted.md docs/zoo/start-keeps-a-log-that-does-not-fit.md docs/zoo/stickiness-blocks-the-leader.md
//go:embed docs/zoo/sync-tried-again.md docs/zoo/term-change-not-saved.md docs/zoo/ticks-survive-a-leadership.md
//go:embed docs/zoo/timeout-now-too-early.md docs/zoo/timers-before-messages.md docs/zoo/torn-tail-accepted.md
//go:embed docs/zoo/torn-tail-not-cut-off.md docs/zoo/transfer-meets-stickiness.md docs/zoo/transfer-outlives-its-leadership.md
//go:embed docs/zoo/transfer-to-a-learner.md docs/zoo/truncation-aliases.md docs/zoo/two-changes-at-once.md
//go:embed docs/zoo/unknown-session-opened.md docs/zoo/unreadable-snapshot-skipped.md docs/zoo/unsynced-log-believed.md
//go:embed docs/zoo/vote-cleared-on-step-down.md docs/zoo/vote-ignores-log.md docs/zoo/vote-in-an-old-term.md
//go:embed docs/zoo/vote-log-length-only.md docs/zoo/vote-not-restored.md docs/zoo/vote-not-saved.md docs/zoo/vote-of-a-predecessor.md
//go:embed docs/zoo/vote-requests-before-disk.md docs/zoo/voter-that-does-not-know.md docs/zoo/waiter-left-behind.md
//go:embed docs/zoo/waiters-by-index.md docs/zoo/wall-clock-in-apply.md docs/zoo/watch-misses-a-write.md docs/zoo/window-never-freed.md
//go:embed docs/zoo/wiped-disk-votes-again.md docs/zoo/writes-during-a-transfer.md docs/zoo/wrong-cluster-accepted.md examples/hello/*.go
//go:embed examples/payments/*.go examples/python/*.go examples/python/client.py examples/python/testdata/workload.py go.mod go.sum
//go:embed internal/*.go internal/README.md internal/anyraft/*.go internal/anyraft/drive/*.go internal/anyraft/drive/locks/*.go
//go:embed internal/anyraft/testdata/core/*.go internal/anyraft/testdata/go.mod.txt internal/anyraft/testdata/kv/*.go
//go:embed internal/anyraft/testdata/kv1/*.go internal/anyraft/testdata/lab/*.go internal/anyraft/testdata/posts/*.go
//go:embed internal/anyraft/testdata/store/*.go internal/anyraft/testdata/tester/*.go internal/anyraft/testdata/wire/*.go internal/book/*.go
//go:embed internal/book/files/front.css internal/book/files/front.html internal/book/files/front.js internal/book/files/page.html
//go:embed internal/book/files/search.js internal/book/files/site.css internal/book/files/site.js internal/bugs/*.go internal/bugs/hunt/*.go
//go:embed internal/chaos/*.go internal/chaos/app/*.go internal/chaos/app/chaos-app/*.go internal/clientchaos/*.go internal/core/*.go
//go:embed internal/deprecated/days/*.go internal/deprecated/mutants/*.go internal/deprecated/mutants/adapters/part1.go.txt
//go:embed internal/deprecated/mutants/adapters/part2.go.txt internal/deprecated/mutants/adapters/part3.go.txt
//go:embed internal/deprecated/mutants/adapters/part4.go.txt internal/deprecated/mutants/adapters/part5.go.txt
//go:embed internal/deprecated/search/*.go internal/dist/*.go internal/dist/readme.txt internal/explore/*.go
//go:embed internal/explore/testdata/play/part1.golden internal/explore/testdata/play/part1.txt internal/explore/testdata/play/part2.golden
//go:embed internal/explore/testdata/play/part2.txt internal/explore/testdata/play/part3.golden internal/explore/testdata/play/part3.txt
//go:embed internal/explore/testdata/play/part4.golden internal/explore/testdata/play/part4.txt internal/explore/testdata/play/part5.golden
//go:embed internal/explore/testdata/play/part5.txt internal/explore/testdata/play/part6.golden internal/explore/testdata/play/part6.txt
//go:embed internal/explore/testdata/play/part7.golden internal/explore/testdata/play/part7.txt internal/explore/testdata/play/part8.golden
//go:embed internal/explore/testdata/play/part8.txt internal/explore/wasm/*.go internal/figure/*.go internal/invariant/*.go
//go:embed internal/kv/daemon/*.go internal/kv/disk/*.go internal/kv/hostport/*.go internal/kv/majority/*.go internal/kv/memory/*.go
//go:embed internal/kv/pages/*.go internal/kv/promise/*.go internal/kv/release/*.go internal/kv/setting/*.go
//go:embed internal/kv/setting/commands/*.go internal/kv/watch/*.go internal/labs/*.go internal/labs/fields/*.go internal/labs/grade/*.go
//go:embed internal/labs/grade/report.html internal/labs/grade/testdata/lab.7z internal/labs/grade/testdata/lab.rar
//go:embed internal/labs/grade/testdata/lab.tar.bz2 internal/labs/grade/testdata/lab.tar.xz internal/labs/grade/testdata/lab.tar.zst
//go:embed internal/labs/judge/*.go internal/labs/kvwire/*.go internal/labs/mutate/*.go internal/labs/part1/checks.txt
//go:embed internal/labs/part1/cut.txt internal/labs/part1/program/*.go internal/labs/part1/variants/last-is-asked-first.txt
//go:embed internal/labs/part1/variants/no-vote-beside-a-leader.txt internal/labs/part1/variants/steps-down.txt
//go:embed internal/labs/part1/variants/terms-skip-numbers.txt internal/labs/part1/variants/votes-in-a-list.txt
//go:embed internal/labs/part1/wrong/asks-only-who-has-not-voted.txt internal/labs/part1/wrong/calls-what-is-not-there.txt
//go:embed internal/labs/part1/wrong/counts-refusals.txt internal/labs/part1/wrong/does-not-compile.txt
//go:embed internal/labs/part1/wrong/eats-memory.txt internal/labs/part1/wrong/forgets-its-vote.txt
//go:embed internal/labs/part1/wrong/holds-up-the-compiler.txt internal/labs/part1/wrong/is-another-package.txt
//go:embed internal/labs/part1/wrong/late-votes.txt internal/labs/part1/wrong/loops-for-ever.txt
//go:embed internal/labs/part1/wrong/majority-of-peers.txt internal/labs/part1/wrong/one-heartbeat.txt
//go:embed internal/labs/part1/wrong/only-new-terms-restart.txt internal/labs/part1/wrong/opens-a-socket.txt
//go:embed internal/labs/part1/wrong/own-term-only.txt internal/labs/part1/wrong/prints-the-verdict.txt
//go:embed internal/labs/part1/wrong/shares-memory.txt internal/labs/part1/wrong/vote-restarts-nothing.txt
//go:embed internal/labs/part1/wrong/votes-for-everyone.txt internal/labs/part2/checks.txt internal/labs/part2/cut.txt
//go:embed internal/labs/part2/program/*.go internal/labs/part2/variants/begins-at-the-beginning.txt
//go:embed internal/labs/part2/variants/commit-by-sorting.txt internal/labs/part2/variants/copies-its-entries.txt
//go:embed internal/labs/part2/variants/cuts-when-it-refuses.txt internal/labs/part2/variants/one-entry-a-message.txt
//go:embed internal/labs/part2/variants/sends-everything-twice.txt internal/labs/part2/variants/small-messages.txt
//go:embed internal/labs/part2/variants/terms-skip-numbers.txt internal/labs/part2/wrong/batches-share-prev.txt
//go:embed internal/labs/part2/wrong/commits-at-once.txt internal/labs/part2/wrong/commits-old-terms.txt
//go:embed internal/labs/part2/wrong/commits-only-the-last-entry.txt internal/labs/part2/wrong/commits-to-its-end.txt
//go:embed internal/labs/part2/wrong/longer-log-wins.txt internal/labs/part2/wrong/never-looks-before.txt
//go:embed internal/labs/part2/wrong/overwrites-sent-entries.txt internal/labs/part2/wrong/truncates-always.txt
//go:embed internal/labs/part3/checks.txt internal/labs/part3/cut.txt internal/labs/part3/program/*.go
//go:embed internal/labs/part3/variants/commit-by-sorting.txt internal/labs/part3/variants/entries-wait-for-the-disk.txt
//go:embed internal/labs/part3/variants/steps-back-one-by-one.txt internal/labs/part3/variants/terms-skip-numbers.txt
//go:embed internal/labs/part3/wrong/empty-entries-saved-lazily.txt internal/labs/part3/wrong/forgets-its-term.txt
//go:embed internal/labs/part3/wrong/hint-stands-still.txt internal/labs/part3/wrong/saves-entries-only.txt
//go:embed internal/labs/part3/wrong/sends-before-saving.txt internal/labs/part3/wrong/starts-anew.txt
//go:embed internal/labs/part3/wrong/vote-not-saved.txt internal/labs/part4/checks.txt internal/labs/part4/cut.txt
//go:embed internal/labs/part4/program/*.go internal/labs/part4/variants/lost-before-carried-out.txt
//go:embed internal/labs/part4/variants/wait-ends-when-its-index-is-taken.txt internal/labs/part4/wrong/answers-at-once.txt
//go:embed internal/labs/part4/wrong/append-replaces.txt internal/labs/part4/wrong/carries-out-its-own.txt
//go:embed internal/labs/part4/wrong/forges-its-marks.txt internal/labs/part4/wrong/never-gives-up.txt
//go:embed internal/labs/part4/wrong/reads-its-own-copy.txt internal/labs/part4/wrong/subscribes-too-late.txt
//go:embed internal/labs/part4/wrong/waits-by-index.txt internal/labs/part5/checks.txt internal/labs/part5/cut.txt
//go:embed internal/labs/part5/program/*.go internal/labs/part5/variants/duplicate-before-submit.txt
//go:embed internal/labs/part5/variants/original-result.txt internal/labs/part5/variants/unknown-clients-apart.txt
//go:embed internal/labs/part5/wrong/a-get-is-a-duplicate.txt internal/labs/part5/wrong/equal-only.txt
//go:embed internal/labs/part5/wrong/no-notes.txt internal/labs/part5/wrong/notes-at-submit.txt internal/labs/part5/wrong/notes-first.txt
//go:embed internal/labs/part5/wrong/notes-of-the-leader.txt internal/labs/part5/wrong/one-note-for-all.txt
//go:embed internal/labs/part5/wrong/table-keeps-64-clients.txt internal/labs/part6/checks.txt internal/labs/part6/cut.txt
//go:embed internal/labs/part6/program/*.go internal/labs/part6/variants/applies-its-own-entries.txt
//go:embed internal/labs/part6/variants/carries-a-pipeline.txt internal/labs/part6/variants/carries-a-slow-raft.txt
//go:embed internal/labs/part6/variants/carries-an-eager-raft.txt internal/labs/part6/variants/carries-the-original-result.txt
//go:embed internal/labs/part6/variants/confirms-all-that-is-committed.txt internal/labs/part6/variants/entries-follow-at-once.txt
//go:embed internal/labs/part6/variants/snapshots-in-gob.txt internal/labs/part6/wrong/compares-only-snapshots.txt
//go:embed internal/labs/part6/wrong/confirms-the-newest-snapshot.txt internal/labs/part6/wrong/covered-request-is-closed-twice.txt
//go:embed internal/labs/part6/wrong/covered-request-waits.txt internal/labs/part6/wrong/drops-what-follows.txt
//go:embed internal/labs/part6/wrong/encoded-state-cached.txt internal/labs/part6/wrong/keeps-without-comparing.txt
//go:embed internal/labs/part6/wrong/late-reply-lowers-the-match.txt internal/labs/part6/wrong/no-request-ids.txt
//go:embed internal/labs/part6/wrong/obvious-install.txt internal/labs/part6/wrong/older-data-replace-newer.txt
//go:embed internal/labs/part6/wrong/older-replaces-newer.txt internal/labs/part6/wrong/one-too-late.txt
//go:embed internal/labs/part6/wrong/own-snapshot-is-late.txt internal/labs/part6/wrong/refuses-below-the-snapshot.txt
//go:embed internal/labs/part6/wrong/reply-has-the-present-term.txt internal/labs/part6/wrong/reply-of-an-earlier-term.txt
//go:embed internal/labs/part6/wrong/request-ids-only-at-a-start.txt internal/labs/part6/wrong/restart-delivers-nothing.txt
//go:embed internal/labs/part6/wrong/silent-about-old-snapshots.txt internal/labs/part6/wrong/snapshot-buffer-reused.txt
//go:embed internal/labs/part6/wrong/snapshot-loses-the-vote.txt internal/labs/part6/wrong/snapshot-request-cached.txt
//go:embed internal/labs/part6/wrong/storage-shares-the-log.txt internal/labs/part6/wrong/term-of-the-server.txt
//go:embed internal/labs/part7/checks.txt internal/labs/part7/cut.txt internal/labs/part7/program/*.go
//go:embed internal/labs/part7/variants/carries-a-pipeline.txt internal/labs/part7/variants/carries-a-slow-raft.txt
//go:embed internal/labs/part7/variants/carries-an-eager-raft.txt internal/labs/part7/variants/compacts-without-the-lock.txt
//go:embed internal/labs/part7/variants/lease.txt internal/labs/part7/variants/new-leader-names-its-entry.txt
//go:embed internal/labs/part7/variants/new-leader-refuses.txt internal/labs/part7/variants/reads-share-a-round.txt
//go:embed internal/labs/part7/wrong/asks-nobody.txt internal/labs/part7/wrong/empty-value-is-missing.txt
//go:embed internal/labs/part7/wrong/first-commit-confirms-reads.txt internal/labs/part7/wrong/get-does-not-wait.txt
//go:embed internal/labs/part7/wrong/get-is-answered-again.txt internal/labs/part7/wrong/get-without-the-lock.txt
//go:embed internal/labs/part7/wrong/half-confirms-a-read.txt internal/labs/part7/wrong/half-passes-the-quorum-check.txt
//go:embed internal/labs/part7/wrong/index-from-the-arrival.txt internal/labs/part7/wrong/joins-a-round-under-way.txt
//go:embed internal/labs/part7/wrong/late-pre-votes.txt internal/labs/part7/wrong/leader-gives-votes.txt
//go:embed internal/labs/part7/wrong/obvious-read.txt internal/labs/part7/wrong/older-heartbeat-confirms.txt
//go:embed internal/labs/part7/wrong/pre-vote-ignores-the-log.txt internal/labs/part7/wrong/read-before-own-entry.txt
//go:embed internal/labs/part7/wrong/reads-outlive-the-leader.txt internal/labs/part7/wrong/reads-starve-under-reads.txt
//go:embed internal/labs/part7/wrong/reads-starve-under-writes.txt internal/labs/part7/wrong/remembers-all-answers.txt
//go:embed internal/labs/part7/wrong/round-goes-back.txt internal/labs/part7/wrong/round-of-an-earlier-term.txt
//go:embed internal/labs/part7/wrong/silent-peer-given-up.txt internal/labs/part7/wrong/votes-right-after-a-restart.txt
//go:embed internal/labs/part7/wrong/waits-for-exactly-its-index.txt internal/labs/part8/checks.txt internal/labs/part8/cut.txt
//go:embed internal/labs/part8/program/*.go internal/labs/part8/variants/carries-a-pipeline.txt
//go:embed internal/labs/part8/variants/carries-a-slow-raft.txt internal/labs/part8/variants/carries-an-eager-raft.txt
//go:embed internal/labs/part8/variants/catches-up-to-the-commit.txt internal/labs/part8/variants/own-entry-before-the-end.txt
//go:embed internal/labs/part8/variants/transfer-with-lease.txt internal/labs/part8/variants/transfer.txt
//go:embed internal/labs/part8/wrong/cancelled-change-goes-on.txt internal/labs/part8/wrong/change-before-own-entry.txt
//go:embed internal/labs/part8/wrong/change-begins-again.txt internal/labs/part8/wrong/change-outlives-the-leader.txt
//go:embed internal/labs/part8/wrong/change-starves-under-writes.txt internal/labs/part8/wrong/chases-the-end.txt
//go:embed internal/labs/part8/wrong/configuration-before-is-the-committed-one.txt
//go:embed internal/labs/part8/wrong/configuration-before-is-the-snapshots.txt internal/labs/part8/wrong/everybody-counts.txt
//go:embed internal/labs/part8/wrong/fallback-lost-at-restart.txt internal/labs/part8/wrong/index-that-was-asked-for.txt
//go:embed internal/labs/part8/wrong/leader-stays.txt internal/labs/part8/wrong/leaves-without-becomefollower.txt
//go:embed internal/labs/part8/wrong/obvious-switch.txt internal/labs/part8/wrong/older-data-replace-newer.txt
//go:embed internal/labs/part8/wrong/one-majority-commits.txt internal/labs/part8/wrong/one-majority-elects.txt
//go:embed internal/labs/part8/wrong/one-majority-is-heard.txt internal/labs/part8/wrong/one-majority-of-all.txt
//go:embed internal/labs/part8/wrong/one-majority-of-the-new.txt internal/labs/part8/wrong/one-majority-pre-votes.txt
//go:embed internal/labs/part8/wrong/one-majority-reads.txt internal/labs/part8/wrong/overlap-shortcut.txt
//go:embed internal/labs/part8/wrong/removed-too-early.txt internal/labs/part8/wrong/repetition-starts-again.txt
//go:embed internal/labs/part8/wrong/second-request-keeps-the-first-index.txt internal/labs/part8/wrong/snapshot-has-the-latest.txt
//go:embed internal/labs/part8/wrong/stranger-campaigns.txt internal/labs/part8/wrong/survives-at-the-same-index.txt
//go:embed internal/labs/part8/wrong/survives-its-entry.txt internal/labs/part8/wrong/two-changes-at-once.txt
//go:embed internal/labs/part8/wrong/votes-before-catching-up.txt internal/labs/part8/wrong/waits-for-the-commit.txt
//go:embed internal/labs/platform/*.go internal/labs/platform/marks.yml internal/labs/platform/run_autograder
//go:embed internal/labs/platform/setup.sh internal/labs/raftwire/*.go internal/labs/released.txt internal/labs/survivors.txt
//go:embed internal/labs/testdata/carried-ff9f6f1.zip internal/labs/testdata/solved-1b1ac4a.zip internal/labs/testdata/solved-88035eb.zip
//go:embed internal/labs/testdata/solved-99c9d3f.zip internal/labs/testdata/solved-d79177d.zip internal/labs/testdata/solved-d8cf94f.zip
//go:embed internal/labs/testdata/solved-ff9f6f1.zip internal/node/*.go internal/node/testdata/ff9f6f1/part3-server1.data
//go:embed internal/node/testdata/ff9f6f1/part4-server1.data internal/node/testdata/ff9f6f1/part5-server1.data
//go:embed internal/node/testdata/ff9f6f1/part6-server1.data internal/node/testdata/ff9f6f1/part7-server1.data
//go:embed internal/node/testdata/ff9f6f1/part8-server1.data internal/notices/*.go internal/olddata/*.go
//go:embed internal/olddata/testdata/data-1b1ac4a.tar.gz internal/olddata/testdata/data-88035eb.tar.gz
//go:embed internal/olddata/testdata/data-99c9d3f.tar.gz internal/olddata/testdata/data-d79177d.tar.gz
//go:embed internal/olddata/testdata/data-d8cf94f.tar.gz internal/olddata/testdata/data-ff9f6f1.tar.gz internal/parts/*.go
//go:embed internal/parttest/*.go internal/promised/*.go internal/promised/engines.txt internal/promised/go.txt internal/promised/http.txt
//go:embed internal/promised/raftkv.txt internal/promised/raftlab.txt internal/promised/testdata/1b1ac4a/scan_test.go.txt
//go:embed internal/promised/testdata/88035eb/backup.go.txt internal/promised/testdata/88035eb/client.go.txt
//go:embed internal/promised/testdata/88035eb/part3.go.txt internal/promised/testdata/88035eb/statemachine.go.txt
//go:embed internal/promised/testdata/88035eb/story_test.go.txt internal/promised/testdata/99c9d3f/txn_test.go.txt
//go:embed internal/promised/testdata/d8cf94f/kvtest_test.go.txt internal/promised/testdata/d8cf94f/once_test.go.txt
//go:embed internal/promised/testdata/d8cf94f/part3_test.go.txt internal/promised/testdata/d8cf94f/statemachine_test.go.txt
//go:embed internal/promised/testdata/d8cf94f/store_test.go.txt internal/scenario/*.go internal/scenario/testdata/breaks.md
//go:embed internal/shrink/*.go internal/sim/*.go internal/sim/model/*.go internal/testdata/reader/part2/commits-old-terms.txt
//go:embed internal/testdata/reader/part6/no-request-ids.txt internal/testdata/reader/part6/obvious-install.txt
//go:embed internal/testdata/reader/part7/no-round.txt internal/testdata/reader/part7/obvious-read.txt
//go:embed internal/testdata/reader/part7/older-heartbeat-confirms.txt internal/testdata/reader/part7/trusts-commit-index.txt
//go:embed internal/testdata/reader/part8/obvious-switch.txt internal/testdata/reader/part8/one-majority.txt
//go:embed internal/testdata/reader/part8/removed-too-early.txt internal/testdata/reader/part8/snapshot-has-the-latest.txt
//go:embed internal/trace/*.go internal/trace/scene/*.go internal/viewer/*.go kvclient/*.go kvclient/load/*.go kvclient/numbering/*.go
//go:embed kvclient/retry/*.go kvservice/*.go kvservice/kvtest/*.go kvservice/machine/*.go kvservice/openapi.json kvservice/replica/*.go
//go:embed kvservice/store/*.go kvservice/store/testdata/88035eb/README.md kvservice/store/testdata/88035eb/full-table-report.txt
//go:embed kvservice/store/testdata/88035eb/full-table.txt kvservice/store/testdata/commands.txt kvservice/store/testdata/snapshot-1.bin
//go:embed kvservice/store/testdata/snapshot-1.hex kvservice/store/testdata/snapshot-4.bin kvservice/testdata/forwarded.txt
//go:embed kvservice/testdata/fuzz/FuzzHTTP/f5f2261ca82f4f59 kvservice/testdata/openapi/*.go kvservice/waiters/*.go once/*.go
//go:embed part1-election/*.go part1-election/README.md part1-election/serve/*.go part2-commands/*.go part2-commands/README.md
//go:embed part2-commands/serve/*.go part3-persistence/*.go part3-persistence/README.md part3-persistence/serve/*.go part4-kvservice/*.go
//go:embed part4-kvservice/README.md part4-kvservice/api/*.go part4-kvservice/kvclient/*.go part4-kvservice/kvservice/*.go
//go:embed part4-kvservice/serve/*.go part5-dedup/*.go part5-dedup/README.md part5-dedup/api/*.go part5-dedup/kvclient/*.go
//go:embed part5-dedup/kvservice/*.go part5-dedup/serve/*.go part6-snapshots/*.go part6-snapshots/README.md part6-snapshots/kvservice/*.go
//go:embed part6-snapshots/serve/*.go part7-reads/*.go part7-reads/README.md part7-reads/kvservice/*.go part7-reads/serve/*.go
//go:embed part8-membership/*.go part8-membership/README.md part8-membership/kvservice/*.go part8-membership/serve/*.go raft/*.go
//go:embed raft/certs/*.go raft/loop/*.go raft/server/*.go raft/storage/*.go raft/storage/simdisk/*.go raft/storage/testdata/.gitattributes
//go:embed raft/storage/testdata/datadir/identity raft/storage/testdata/datadir/log-0000000001 raft/storage/testdata/datadir/log-0000000002
//go:embed raft/storage/testdata/datadir/peers raft/storage/testdata/fuzz/FuzzRecovery/243bea08d2d21f38
//go:embed raft/storage/testdata/fuzz/FuzzRecovery/3b3c87f76a886b18 raft/storage/testdata/fuzz/FuzzRecovery/53eb76d79e85971a
//go:embed raft/storage/testdata/fuzz/FuzzRecovery/63b2336d1e0ce2a6 raft/storage/testdata/fuzz/FuzzRecovery/7b7788a9de79ae7d
//go:embed raft/storage/testdata/fuzz/FuzzRecovery/7ccaed1a0bcf4559 raft/storage/testdata/fuzz/FuzzRecovery/c3d877d1015cd702
//go:embed raft/storage/testdata/fuzz/FuzzRecovery/c6bcbebd0c9a6850 raft/storage/testdata/fuzz/FuzzRecovery/e9e8a2dea6a4d180
//go:embed raft/storage/testdata/fuzz/FuzzRecovery/f92626fb9661c676 raft/storage/testdata/snapshots/identity
//go:embed raft/storage/testdata/snapshots/log-0000000004 raft/storage/testdata/snapshots/peers
//go:embed raft/storage/testdata/snapshots/snapshot-00000000000000000006 raft/storage/testdata/snapshots/snapshot-00000000000000000020
//go:embed raft/transport/*.go raft/transport/testdata/frames/AppendEntriesArgs.hex raft/transport/testdata/frames/AppendEntriesReply.hex
//go:embed raft/transport/testdata/frames/EntryConfiguration.hex raft/transport/testdata/frames/InstallSnapshotArgs.hex
//go:embed raft/transport/testdata/frames/InstallSnapshotReply.hex raft/transport/testdata/frames/PreVoteArgs.hex
//go:embed raft/transport/testdata/frames/PreVoteReply.hex raft/transport/testdata/frames/RequestVoteArgs.hex
//go:embed raft/transport/testdata/frames/RequestVoteReply.hex raft/transport/testdata/frames/TimeoutNowArgs.hex
//go:embed raft/transport/testdata/frames/accept.hex raft/transport/testdata/frames/ask.hex raft/transport/testdata/frames/founder.hex
//go:embed raft/transport/testdata/frames/hello.hex raft/transport/testdata/frames/refuse.hex raft/transport/testdata/frames/reply.hex
//go:embed raft/transport/testdata/frames/request.hex raft/transport/testdata/fuzz/FuzzFrame/1235b247339e2f7e
//go:embed raft/transport/testdata/fuzz/FuzzFrame/51c4c515225cd285 raft/transport/testdata/fuzz/FuzzFrame/568a092e36f2a2fb
//go:embed raft/transport/testdata/fuzz/FuzzFrame/89ac5619f2ee360d raft/transport/testdata/fuzz/FuzzFrame/8c086e1efc05b98f
//go:embed raft/transport/testdata/fuzz/FuzzFrame/977bbd9571f4dc04 raft/transport/testdata/fuzz/FuzzFrame/9d924decf6680452
//go:embed raft/transport/testdata/fuzz/FuzzFrame/ab71a78c69e41d40 raft/transport/testdata/fuzz/FuzzFrame/f1f443d6ab9f12a9
//go:embed raft/transport/testdata/fuzz/FuzzFrame/fd67efb09d433a13 raft/transport/testdata/fuzz/FuzzMessage/0b608fa77ae7e51e
//go:embed raft/transport/testdata/fuzz/FuzzMessage/3c989f2d361e1ac9 raft/transport/testdata/fuzz/FuzzMessage/5494ba81796b5763
//go:embed raft/transport/testdata/fuzz/FuzzMessage/7c66d9f49edcb229 raft/transport/testdata/fuzz/FuzzMessage/b41a8a883d6f1335
//go:embed raft/transport/testdata/fuzz/FuzzMessage/bdb6987093ffd6fb raft/transport/testdata/fuzz/FuzzMessage/caf81e9797b19c76
//go:embed raft/transport/testdata/fuzz/FuzzMessage/d950df030d75a350 raft/transport/testdata/fuzz/FuzzMessage/e6ecb0b9f46f25c9
//go:embed raft/transport/testdata/fuzz/FuzzMessage/f1c8c1534d751e6b raft/transport/testdata/fuzz/FuzzMessage/fa7420fc3b7e25bd
//go:embed raft/transport/testdata/fuzz/FuzzMessage/fdddb58e6844cc5d rafttest/*.go rafttest/bubble/*.go rafttest/lincheck/*.go
//go:embed rafttest/part1/*.go rafttest/part2/*.go rafttest/part3/*.go rafttest/part4/*.go rafttest/part5/*.go rafttest/part6/*.go
//go:embed rafttest/part7/*.go rafttest/part8/*.go rafttest/program/*.go rafttest/virtual/*.go sources.go sources_long_test.go
var Sources embed.FS
