import { serverOptions } from '@jwp/server/options'
import { knownFlagsOf } from '../argv/known-flags.js'
import { wordsThatSet } from '../argv/words-that-set.js'
import { CliFailure } from '../failure/cli-failure.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { sharedServerFlags } from '../flags/server-flags.js'
import { defineCommand } from '../flags/define-command.js'
import { tlsOptions } from '../options/tls-options.js'
import { upOptions } from '../options/up-options.js'

export default defineCommand({
  summary: 'Start a local cluster: a clock and a tree of servers.',
  description:
    'Each server runs as a separate process, and its log lines are prefixed with its port. On a terminal, the tree is drawn below\nthem. Ctrl-C shuts down gracefully; a second Ctrl-C exits immediately. No process outlives this command, including those\nstarted by --autoscale.\n\nGrouped flags are passed to every server. With TLS, all servers share one certificate, which must be valid for localhost.\n\nExit codes: 0 graceful shutdown; 1 a server died; 2 usage; 3 port in use.',
  usage: 'up [--servers <n>] [flags]',
  examples: {
    'Three servers on 3781, 3782, 3783 and a clock on 3779': 'jwp up',
    'Seven servers with up to three children each': 'jwp up --servers 7 --fan-out 3',
    'Persist data across restarts': 'jwp up --data ./network',
    'Keep one order through partitions': 'jwp up --strict',
    'Run beside another cluster': 'jwp up --clock-port 4779 --port-base 4781',
    'Add servers when all are full': 'jwp up --max-clients 200 --autoscale',
  },
  options: upOptions,
  flags: sharedServerFlags,
  async run(settings, { flags, command }) {
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runUp } = await import('../up/run-up.js')
    const { minInSync } = settingsOf({ minInSync: serverOptions.minInSync }, flags)
    if (flags.strict === true && settings.count < minInSync)
      throw CliFailure.usage(
        `--min-in-sync ${minInSync} needs that many servers`,
        `jwp up --strict --servers ${minInSync + 1}`,
      )
    const json = settings.json ? ['--json'] : []
    await runUp({
      ...settings,
      serverFlags: [...wordsThatSet(knownFlagsOf({ flags: sharedServerFlags }), command.argv), ...json],
      clockFlags: [...wordsThatSet(knownFlagsOf({ flags: flagsFrom(tlsOptions) }), command.argv), ...json],
      autoscale: flags.autoscale,
      strict: flags.strict,
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
      tlsCaFile: flags['tls-ca'],
    })
  },
})
