# Rules for Prometheus. What each means, and what to do: docs/operate/monitoring.md.
groups:
  - name: jwp
    rules:
      # Servers that are gone have no figures, so no other rule would tell of them, even if it is all of them.
      - alert: JwpServerIsDown
        expr: up{job="jwp"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: Start it again. If it runs, look whether Prometheus has its token.
      - alert: JwpNoRoot
        expr: sum(jwp_is_root) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No server orders messages
          description: Clients wait. Look at the live page of any server, and start servers that are down.
      - alert: JwpSeveralTrees
        expr: sum(jwp_is_root) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The network has {{ $value }} roots, each with an order of its own
          description: Servers cannot reach one another, or were started without -rp. What both sides say is merged later.
      - alert: JwpOrphan
        expr: jwp_is_orphan == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} finds no parent'
          description: Its log says whom it asks, and what they answer.
      - alert: JwpClockLost
        expr: jwp_clock_is_lost == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The clock does not answer
          description: Messages still go out, with times of the root's own machine. Start the clock again.
      - alert: JwpMessagesWait
        expr: jwp_pending_entries > 10000
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} messages wait at {{ $labels.instance }} for a place in the log'
          description: The way to the root is cut or too slow.
      - alert: JwpDiskIsBehind
        expr: jwp_unstored_bytes > 67108864
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.instance }} takes less than it is given
          description: Look at the disk, or use --data-sync off where a loss of power may cost something.
      - alert: JwpClientsMissMessages
        expr: increase(jwp_gaps_told_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: Clients were away for longer than the log is kept
          description: Raise --retention-age or --retention-bytes.
      - alert: JwpTimersAreLate
        expr: increase(jwp_events_total{event="late-timers"}[10m]) > 5
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} gets too little processor'
          description: Other servers may take it for dead. Give it more, or raise --silence-limit everywhere.
