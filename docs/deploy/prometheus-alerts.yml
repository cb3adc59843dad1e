# Alerts for Prometheus. Each alert links to the section of docs/runbook.md that says what to do.
# Use one scrape job for each cluster, with a name that begins with raftkv; see docs/operate.md#metrics.
groups:
  - name: raftkv
    rules:
      - alert: RaftkvServerDown
        expr: up{job=~"raftkv.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: "docs/runbook.md#a-server-does-not-answer"

      # A server that is still starting answers /metrics, but reports no term and no role.
      - alert: RaftkvNotStarted
        expr: raftkv_build_info unless on (job, instance) raftkv_term
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is still starting: it waits for other servers or reads its data; see its /readyz"
          runbook: "docs/runbook.md#a-server-will-not-start"

      # Prometheus itself writes the series "up", so this alert keeps firing when the last server has died.
      - alert: RaftkvNoLeader
        expr: count by (job) (up{job=~"raftkv.*"} or raftkv_build_info) unless on (job) (raftkv_role{role="leader"} == 1)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "the cluster has no leader, so it accepts no writes and answers only stale reads"
          runbook: "docs/runbook.md#no-leader"

      # A job in which no server has peers is left out, because every gateway to etcd reports the role leader.
      - alert: RaftkvTwoLeaders
        expr: sum by (job) (raftkv_role{role="leader"}) > 1 and max by (job) (raftkv_peers) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "two servers have both reported the role leader for a minute; one of them is cut off, hangs, or runs on a wrong directory"
          runbook: "docs/runbook.md#a-server-is-cut-off"

      - alert: RaftkvLeaderChangesOften
        expr: max by (job) (increase(raft_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "the leader has changed more than four times in 15 minutes"
          runbook: "docs/runbook.md#the-leader-changes-often"

      - alert: RaftkvCutOff
        expr: raftkv_peers_connected < raftkv_peers
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost the connection to another server"
          runbook: "docs/runbook.md#a-server-is-cut-off"

      - alert: RaftkvCertificateExpires
        expr: 0 < raftkv_certificate_expiry_timestamp_seconds < time() + 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} or its CA expires within 30 days"
          runbook: "docs/runbook.md#a-server-is-cut-off"

      - alert: RaftkvNoContact
        expr: raftkv_leader_contact_age_seconds > 30
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not heard from a leader for {{ $value | humanizeDuration }}"
          runbook: "docs/runbook.md#a-server-is-cut-off"

      - alert: RaftkvApplyLag
        # A restored cluster's log does not begin at index 1, so a server that has applied nothing has no lag to measure.
        expr: max by (job) (raftkv_commit_index) - on (job) group_right () (raftkv_applied_index > 0) > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not applied {{ $value }} committed log entries"
          runbook: "docs/runbook.md#a-server-is-behind"

      - alert: RaftkvSlowDisk
        expr: histogram_quantile(0.99, rate(raftkv_storage_save_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the disk writes of {{ $labels.instance }} take longer than {{ $value | humanizeDuration }}"
          runbook: "docs/runbook.md#a-disk-is-slow-or-hangs"

      - alert: RaftkvStuck
        expr: raftkv_loop_busy_seconds > 5
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has been blocked for {{ $value | humanizeDuration }}; its disk probably hangs"
          runbook: "docs/runbook.md#a-disk-is-slow-or-hangs"

      - alert: RaftkvSlowCommits
        expr: histogram_quantile(0.99, sum by (job, le) (rate(dedup_commit_latency_ms_bucket[5m]))) > 500
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the writes take longer than {{ $value }} ms"
          runbook: "docs/runbook.md#writes-are-slow"

      - alert: RaftkvUnknownOutcomes
        expr: >-
          sum by (job) (rate(raftkv_requests_total{status=~"FailedCommit|Timeout"}[5m]))
          > 0.01 * sum by (job) (rate(raftkv_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "more than 1 % of the requests end with an unknown outcome"
          runbook: "docs/runbook.md#clients-get-unknown"

      - alert: RaftkvBusy
        expr: sum by (job) (rate(raftkv_requests_total{status="Busy"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the cluster is overloaded and refuses requests with Busy"
          runbook: "docs/runbook.md#clients-get-busy"

      - alert: RaftkvSessionTableFull
        expr: raftkv_session_places > ignoring (kind) group_left () 0.9 * raftkv_session_places_limit
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the session table is more than 90 % full for clients of the kind {{ $labels.kind }}"
          runbook: "docs/runbook.md#the-session-table-is-full"

      # Without evictions, a missing session is normal: a weekly job finds its session expired, and opens a new one.
      - alert: RaftkvPrematureEviction
        expr: >-
          (increase(dedup_premature_eviction_total[1h])
          and ignoring (reason) increase(raftkv_sessions_ended_total{reason="evicted"}[1d]) > 0) > 0
        labels: {severity: warning}
        annotations:
          summary: "the session table has evicted sessions, and clients write with sessions that the store no longer has"
          runbook: "docs/runbook.md#clients-get-sessionexpired"

      - alert: RaftkvDiskFull
        expr: raftkv_disk_free_bytes < 5e8 + raftkv_snapshot_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B of free space"
          runbook: "docs/runbook.md#a-disk-is-full"

      - alert: RaftkvMemoryFull
        expr: raftkv_state_bytes > 0.8 * (raftkv_state_limit_bytes > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the store takes {{ $value | humanize1024 }}B of memory, more than 80 % of the state limit of {{ $labels.instance }}"
          runbook: "docs/runbook.md#the-memory-is-full"

      - alert: RaftkvLogGrows
        expr: raftkv_log_bytes > 1e9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the Raft log of {{ $labels.instance }} has grown to {{ $value | humanize1024 }}B; check whether snapshots fail"
          runbook: "docs/runbook.md#a-disk-is-full"
