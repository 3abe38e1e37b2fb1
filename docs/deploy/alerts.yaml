# Prometheus rules for a scrape job named "raftfold".
groups:
  - name: raftfold
    rules:
      - alert: RaftfoldNodeDown
        expr: up{job="raftfold"} == 0 or raftfold_running == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is down" }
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
