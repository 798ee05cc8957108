# Rules for Prometheus. What each means, and what to do: docs/operate/monitoring.md.
groups:
  - name: jwp
    rules:
      # A server that is down exports no metrics, so no other rule would fire, even if all servers are down.
      - alert: JwpServerIsDown
        expr: up{job="jwp"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} is down'
          description: Restart it. If it is running, check the token that Prometheus sends.
      - alert: JwpNoRoot
        expr: sum(jwp_is_root) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The cluster has no root
          description: Publishing is blocked. Check the dashboard and restart servers that are down.
      - alert: JwpSeveralTrees
        expr: sum(jwp_is_root) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The cluster is split into {{ $value }} trees
          description: Servers are partitioned or were started without -rp. The logs merge when the trees rejoin.
      - alert: JwpOrphan
        expr: jwp_is_orphan == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} cannot find a parent'
          description: Check its log for rejected or failed join attempts.
      - alert: JwpStrictModeHasTrouble
        expr: jwp_strict_has_trouble == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} is not committing, or cannot fail over'
          description: Run jwp doctor, which names the missing server or clock.
      - alert: JwpDiskStalled
        expr: jwp_disk_stalled == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: 'The disk of {{ $labels.instance }} completes no writes'
          description: The server has handed its work to others. Check the device and the kernel log.
      - alert: JwpClockLost
        expr: jwp_clock_is_lost == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The clock is unreachable
          description: Delivery continues with the root's hybrid time. Restart the clock.
      - alert: JwpMessagesWait
        expr: jwp_pending_entries > 10000
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} messages are pending at {{ $labels.instance }}, waiting for a log index'
          description: The path to the root is down or too slow.
      - alert: JwpDiskIsBehind
        expr: jwp_unstored_bytes > 67108864
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: Disk writes on {{ $labels.instance }} are falling behind
          description: Check the disk, or use --data-sync off if data loss on power failure is acceptable.
      - alert: JwpClientsMissMessages
        expr: increase(jwp_gaps_told_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: Clients missed messages that were past log retention
          description: Raise --retention-age or --retention-bytes.
      - alert: JwpDropsPendingMessages
        expr: increase(jwp_pending_dropped_total[10m]) > 0
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} dropped messages that a backlog, session or group waited for ({{ $labels.cause }})'
          description: Run jwp doctor for the remedy. Other servers may still have them.
      - alert: JwpTimersAreLate
        expr: increase(jwp_events_total{event="late-timers"}[10m]) > 5
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} is stalling'
          description: Peers may time it out. Give it more CPU, or raise --silence-limit on all servers.
      - alert: JwpQuotaIsNearlyFull
        expr: jwp_quota_used / jwp_quota_limit >= 0.8
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The quota {{ $labels.quota }} is nearly full at {{ $labels.instance }}
          description: Run jwp usage to see who holds it. Remove what is not needed, or raise the limit.
      - alert: JwpQuotaRefusesRequests
        expr: increase(jwp_quota_refusals_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: The quota {{ $labels.quota }} has refused requests at {{ $labels.instance }}
          description: The log names the user. Run jwp usage to see who holds it.
      - alert: JwpLoginsFail
        expr: sum by (instance) (rate(jwp_login_failures_total{reason!="unavailable"}[5m])) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Logins keep failing at {{ $labels.instance }}
          description: The log has their addresses, client ids and reasons.
