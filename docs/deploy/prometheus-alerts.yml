# Alerts for Prometheus. Each names the section of docs/runbook.md that says what to do.
# Use one scrape job for each cluster, whose name begins with raftkv: docs/operate.md#metrics shows how.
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

      # Such a server answers /metrics, but has no term and no role yet.
      - alert: RaftkvNotStarted
        expr: raftkv_build_info unless on (job, instance) raftkv_term
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but still waits for other servers or reads its data; /readyz says which"
          runbook: "docs/runbook.md#a-server-will-not-start"

      # Prometheus itself writes the series "up", so this alert keeps firing when the last server has died.
      - alert: RaftkvNoLeader
        expr: count by (job) (up{job=~"raftkv.*"} or raftkv_build_info) unless on (job) (raftkv_role{role="leader"} == 1)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "no leader: the cluster answers no writes and only stale reads"
          runbook: "docs/runbook.md#no-leader"

      # Each gateway to etcd calls itself leader, and has no peers.
      - alert: RaftkvTwoLeaders
        expr: sum by (job) (raftkv_role{role="leader"} and on (job, instance) raftkv_peers > 0) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "two servers say that they lead: one of them has been cut off for a minute"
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
          summary: "the certificate of {{ $labels.instance }} expires within 30 days"
          runbook: "docs/runbook.md#a-server-is-cut-off"

      - alert: RaftkvNoContact
        expr: raftkv_leader_contact_age_seconds > 30
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not heard from a leader for {{ $value | humanizeDuration }}"
          runbook: "docs/runbook.md#a-server-is-cut-off"

      - alert: RaftkvApplyLag
        expr: max by (job) (raftkv_commit_index) - on (job) group_right () raftkv_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind"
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
          summary: "the disk of {{ $labels.instance }} hangs"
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
          summary: "the cluster gets too many requests and refuses some"
          runbook: "docs/runbook.md#clients-get-busy"

      - alert: RaftkvSessionTableFull
        expr: raftkv_session_places > ignoring (kind) group_left () 0.9 * raftkv_session_places_limit
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the places for clients of one kind ({{ $labels.kind }}) are nearly taken"
          runbook: "docs/runbook.md#the-session-table-is-full"

      - alert: RaftkvPrematureEviction
        expr: increase(dedup_premature_eviction_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "clients write with sessions that the store no longer has"
          runbook: "docs/runbook.md#clients-get-sessionexpired"

      - alert: RaftkvDiskFull
        expr: raftkv_disk_free_bytes < 5e8 + raftkv_snapshot_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B left"
          runbook: "docs/runbook.md#a-disk-is-full"

      - alert: RaftkvMemoryFull
        expr: raftkv_state_bytes > 0.8 * (raftkv_state_limit_bytes > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the store takes {{ $value | humanize1024 }}B, more than 80 % of the limit of {{ $labels.instance }}"
          runbook: "docs/runbook.md#the-memory-is-full"

      - alert: RaftkvLogGrows
        expr: raftkv_log_bytes > 1e9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the log of {{ $labels.instance }} has {{ $value | humanize1024 }}B: are there no snapshots?"
          runbook: "docs/runbook.md#a-disk-is-full"
