# Rules for Prometheus. What each means, and what to do: docs/operate/monitoring.md.
# Servers with the same labels "job" and "cluster" are one cluster. The label "cluster" is optional.
groups:
  - name: jwp
    rules:
      # In a job of another name, which may include other programs, a target counts if it was JWP within the last day.
      - alert: JwpServerIsDown
        expr: >-
          up{job="jwp"} == 0
          or (up == 0 and on (job, cluster, instance) last_over_time(jwp_version_info[1d]))
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} is down'
          description: Restart it. If it is running, check the token that Prometheus sends.
      # A target that service discovery has dropped has no "up" either.
      - alert: JwpClusterIsMissing
        expr: >-
          (group by (job, cluster) (last_over_time(jwp_is_root[1d])) unless on (job, cluster) jwp_is_root)
          or on () absent(jwp_is_root)
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'No server of the JWP cluster {{ or $labels.cluster $labels.job }} reports metrics'
          description: All its servers are down, or Prometheus has lost its targets. Check the list of targets.
      # If every server that answers has a parent, there is a root, although Prometheus does not reach it.
      - alert: JwpNoRoot
        expr: sum by (job, cluster) (jwp_is_root) == 0 unless sum by (job, cluster) (jwp_is_orphan) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: 'The cluster {{ or $labels.cluster $labels.job }} has no root'
          description: Publishing is blocked. Check the dashboard and restart servers that are down.
      - alert: JwpSeveralTrees
        expr: sum by (job, cluster) (jwp_is_root) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: 'The cluster {{ or $labels.cluster $labels.job }} is split into {{ $value }} trees'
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
      # The delay allows for the restart of a host.
      - alert: JwpHasNoSpare
        expr: min by (job, cluster, part) (jwp_strict_spares) < 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'One more failure can stop the cluster {{ or $labels.cluster $labels.job }}: it has no spare ({{ $labels.part }})'
          description: Run jwp doctor, which names what is down or missing.
      # Remove this rule if both sides of a partition are meant to go on. A host is an instance without its port.
      - alert: JwpClusterCanFork
        expr: >-
          count by (job, cluster) (group by (job, cluster, host) (
          label_replace(jwp_strict == 0, "host", "$1", "instance", "(.+):[0-9]+"))) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'The cluster {{ or $labels.cluster $labels.job }} runs in the available mode on {{ $value }} hosts'
          description: Each side of a partition would order its own messages. Convert the cluster to strict mode.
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
          summary: '{{ $labels.instance }} cannot reach the clock'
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
      # Lag leaves out dropped messages, so it stays low if the retention holds few.
      - alert: JwpSubscriberIsBehind
        expr: jwp_subscriber_lag_max > 1000 or jwp_subscribers_behind_retention > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'A subscriber ({{ $labels.protocol }}) at {{ $labels.instance }} is far behind, or is missing messages'
          description: Run jwp clients --lagging --sort lag to find it.
      # Every server reports every group.
      - alert: JwpGroupIsBehind
        expr: max by (job, cluster, group) (jwp_group_lag) > 1000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} messages wait for the consumer group or shared subscription {{ $labels.group }}'
          description: Run jwp groups. Restart its members, or add more.
      - alert: JwpClientsMissMessages
        expr: increase(jwp_gaps_told_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: Clients of {{ $labels.instance }} missed messages that were past log retention
          description: Raise --retention-age or --retention-bytes.
      - alert: JwpDropsPendingMessages
        expr: increase(jwp_pending_dropped_total[10m]) > 0
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} dropped messages that a backlog, session or group waited for ({{ $labels.cause }})'
          description: Run jwp doctor for the remedy. Other servers may still have them.
      # Outlasts a weekend, unlike the alert above. A purge is an operator's own decision.
      - alert: JwpHasLostMessages
        expr: min by (job, cluster) (jwp_last_loss_age_seconds{cause!="purge"}) < 7 * 86400
        labels: { severity: ticket }
        annotations:
          summary: 'The cluster {{ or $labels.cluster $labels.job }} lost messages {{ $value | humanizeDuration }} ago'
          description: Run jwp doctor for the cause and the remedy. The alert ends a week after the last loss.
      # Every server reports every backlog.
      - alert: JwpBacklogNearsLimit
        expr: max by (job, cluster, limit) (jwp_backlogs_near_limit) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} backlogs in {{ or $labels.cluster $labels.job }} are near --backlog-{{ $labels.limit }}, and will lose messages'
          description: Run jwp doctor, which names a session, device or group. Let it catch up, or raise the limit.
      - alert: JwpGroupHasDeadLetters
        expr: max by (job, cluster, group) (jwp_group_kept_dead_letters) > 0
        labels: { severity: ticket }
        annotations:
          summary: 'The consumer group {{ $labels.group }} has {{ $value }} dead letters'
          description: Repair the cause and run jwp groups retry before they expire, or purge them.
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
        expr: sum without (reason) (rate(jwp_login_failures_total{reason!="unavailable"}[5m])) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Logins keep failing at {{ $labels.instance }}
          description: The log has their addresses, client ids and reasons.
      - alert: JwpCertificateExpires
        expr: jwp_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} has under 14 days left'
          description: Replace its file, and send SIGHUP.
