import { defineCommand } from '../shared/flags/define-command.js'
import { sharedServerFlags } from '../shared/flags/server-flags.js'
import { upOptions } from '../shared/options/up-options.js'

export default defineCommand({
  summary: 'Start a local cluster: a clock and a tree of servers.',
  description:
    'Each server runs as a separate process, and its log lines are prefixed with its port. On a terminal, the tree is drawn below\nthem. Ctrl-C shuts down gracefully; a second Ctrl-C exits immediately. No process outlives this command, including those\nstarted by --autoscale.\n\nGrouped flags and their variables are passed to every server. With TLS, all servers share one certificate, which must be valid for localhost.\n\nExit codes: 0 graceful shutdown; 1 a server died; 2 usage; 3 port in use.',
  usage: 'up [--servers <n>] [flags]',
  examples: {
    'Three servers on 3781, 3782, 3783 and a clock on 3779': 'jwp up',
    'Seven servers with up to three children each': 'jwp up --servers 7 --fan-out 3',
    'Persist data across restarts': 'jwp up --data ./network',
    'Let every side of a partition continue': 'jwp up --no-strict',
    'Let anyone on the network connect': 'jwp up --bind 0.0.0.0 --anonymous allow --registration open',
    'Run beside another cluster': 'jwp up --clock-port 4779 --port-base 4781',
    'Add servers when all are full': 'jwp up --max-clients 200 --autoscale',
  },
  options: upOptions,
  flags: sharedServerFlags,
  async run(settings, { flags, command }) {
    const { upSettingsOf } = await import('../actions/up/up-settings.js')
    const { runUp } = await import('../actions/up/run-up.js')
    await runUp(upSettingsOf(settings, flags, command.argv))
  },
})
