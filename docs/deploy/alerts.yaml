# Prometheus rules for a scrape job named "raftfold". The label `namespace` keeps clusters apart.
groups:
  - name: raftfold
    rules:
      - alert: RaftfoldNodeDown
        expr: up{job="raftfold"} == 0 or raftfold_running == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is down" }
      # A pod that is deleted or cannot be scheduled is no scrape target, so `up` does not cover it.
      - alert: RaftfoldNodeAbsent
        expr: >-
          count by (namespace) (raftfold_running{job="raftfold"})
          < max by (namespace) (sum by (namespace, instance) (raftfold_members{job="raftfold"}))
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "fewer nodes report metrics than the cluster has members" }
      # The second term covers a namespace that has reported within a day, while others still do.
      - alert: RaftfoldClusterAbsent
        expr: >-
          absent(raftfold_running{job="raftfold"})
          or (count by (namespace) (max_over_time(raftfold_running{job="raftfold"}[1d]))
          unless count by (namespace) (raftfold_running{job="raftfold"}))
          and on () raftfold_running{job="raftfold"}
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "no node reports metrics" }
      - alert: RaftfoldNodeStalled
        expr: raftfold_stalled == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "the disk or state machine of {{ $labels.instance }} makes no progress" }
      - alert: RaftfoldIntegrityProblem
        expr: raftfold_integrity_problem == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} reports {{ $labels.problem }}; run raftfold doctor" }
      - alert: RaftfoldDirectoryDeleted
        expr: raftfold_directory_deleted == 1
        labels: { severity: critical }
        annotations: {
          summary: "{{ $labels.instance }} has lost its data directory; keep it running and take a backup",
        }
      # Stale DNS answers can show another deployment for about a minute.
      - alert: RaftfoldTwoClusters
        expr: raftfold_other_cluster == 1
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} sees a second cluster; stop the nodes of the wrong one" }
      - alert: RaftfoldDeadVoter
        expr: raftfold_dead_voter == 1
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "one more failure loses the quorum; raftfold status names the voter and the remedy" }
      - alert: RaftfoldCertificateExpiring
        expr: raftfold_certificate_expiring == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "a TLS certificate of {{ $labels.instance }} expires soon; replace its files" }
      - alert: RaftfoldHeapFull
        expr: raftfold_heap_full == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} will soon run out of heap; raise its limit, or delete data" }
      - alert: RaftfoldMigrationFailed
        expr: raftfold_migration_failed == 1
        for: 1m
        labels: { severity: warning }
        annotations: {
          summary: "the release on {{ $labels.instance }} cannot migrate the state; roll it back or fix it",
        }
      - alert: RaftfoldDiskLow
        expr: raftfold_disk_free_bytes - raftfold_disk_reserve_bytes < 0.15 * raftfold_disk_total_bytes
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} will soon reject writes for lack of disk space" }
      - alert: RaftfoldDiskFull
        expr: raftfold_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} rejects growing writes: a volume is almost full" }
      # Only a node with the option `archive` has these metrics. A base of several gigabytes takes minutes.
      - alert: RaftfoldArchiveFailed
        expr: raftfold_archive_failed == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} cannot write its archive; raftfold doctor says why" }
      - alert: RaftfoldArchiveBehind
        expr: raftfold_archive_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "the archive of {{ $labels.instance }} lacks the last minutes" }
      # Needs kube-state-metrics. The second term covers a job that has never succeeded.
      - alert: RaftfoldBackupMissing
        expr: >-
          time() - (kube_cronjob_status_last_successful_time{cronjob="raftfold-backup"}
          or kube_cronjob_created{cronjob="raftfold-backup"}) > 27 * 3600
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "no backup has succeeded for over a day" }
      - alert: RaftfoldNoLeader
        expr: raftfold_leader_id == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} knows no leader" }
      - alert: RaftfoldFrequentElections
        expr: changes(raftfold_term[15m]) > 3
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} saw more than 3 elections in 15 minutes" }
      - alert: RaftfoldPeerDisconnected
        expr: raftfold_member_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot reach a member" }
      - alert: RaftfoldApplyBacklog
        expr: raftfold_commit_index - raftfold_applied_index > 5000
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} applies entries too slowly" }
      - alert: RaftfoldSlowDisk
        expr: histogram_quantile(0.99, rate(raftfold_log_sync_seconds_bucket[5m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has a p99 fsync latency above 200 ms" }
      - alert: RaftfoldClockOffset
        expr: abs(raftfold_member_clock_ahead_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} differs from a member's clock by over a second" }
      - alert: RaftfoldSnapshotsFailing
        expr: increase(raftfold_snapshots_failed_total[15m]) > 2
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot send snapshots" }
      # The rules for the job of `runOnLeader` or `replicate`. A program without a job has none of these metrics.
      # A node that is cut off sees no job, so all nodes must agree.
      - alert: RaftfoldJobAbsent
        expr: min by (namespace, job) (raftfold_job_state{state="absent"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "the job runs nowhere; raftfold status says why" }
      - alert: RaftfoldJobFailing
        expr: max by (namespace, job) (raftfold_job_state{state="failing"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "the job keeps failing; raftfold status shows its last error" }
      - alert: RaftfoldJobRestarting
        expr: >-
          sum by (namespace, job)
          (increase(raftfold_job_aborts_total[30m]) + increase(raftfold_job_failures_total[30m])) > 4
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "the job was interrupted more than 4 times in 30 minutes; run raftfold doctor" }
      - alert: RaftfoldJobStuck
        expr: raftfold_job_stuck == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "an aborted run of the job does not return on {{ $labels.instance }}" }
