import { clockFlags } from '../shared/flags/clock-flags.js'
import { defineCommand } from '../shared/flags/define-command.js'

export default defineCommand({
  summary: "Start the clock, the cluster's timestamp service.",
  description:
    'Timestamps are unique and increasing, even across restarts: the clock persists an upper bound, the ceiling, before it issues\nany timestamp below it. While the clock is unreachable, the cluster falls back to hybrid time and logs a warning.\n\nWith --peers, several clocks elect a leader and store the ceiling in etcd. Standbys redirect requests to the leader and take\nover if it fails. While etcd is unreachable, a clock waits and logs a warning.\n\nServers on other hosts need a certificate from the cluster\'s CA, or the secret that the clock has in JWP_SECRET. Any client\nthat reaches the clock can read its time with the line {"command":"GET_TIME"}.\n\nExit codes: 0 graceful shutdown; 1 cannot persist the ceiling; 2 usage; 3 cannot listen. An etcd outage does not stop the\nclock: /healthz returns 503.',
  usage: 'clock [-lp <port>] [flags]',
  examples: {
    'Listen on the port that servers use by default': 'jwp clock -lp 3779',
    'Store the ceiling in a given directory': 'jwp clock --data /var/lib/jwp/clock',
    'Serve servers on other hosts': 'jwp clock --bind 0.0.0.0 --secret-file /etc/jwp/secret',
    'Take the settings from a file': 'jwp clock --config /etc/jwp/clock.yaml',
    'Run a replicated clock (repeat on other hosts)':
      'jwp clock --peers http://etcd.lan:2379 --advertise alpha.lan:3779',
  },
  flags: clockFlags,
  async run(_settings, { flags }) {
    const { loadConfiguration } = await import('../shared/config/configuration.js')
    const { runClock } = await import('../actions/clock/run-clock.js')
    await runClock(await loadConfiguration('clock', flags))
  },
})
