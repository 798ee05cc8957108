import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { namedServer } from '../shared/options/named-server.js'
import { doctorOptions } from '../actions/tree/tree-options.js'
import { operatorTlsOptions, readCredentials } from '../shared/access/operator-options.js'
import { flagsFrom } from '../shared/flags/flags-from.js'

export default defineCommand({
  summary: 'Diagnose a cluster and suggest fixes.',
  description:
    'Queries all servers, like "jwp tree". Reports lost, unreachable or orphaned servers, partitions, an unreachable clock, clock\nskew, mismatched options, mixed versions, pending messages and missing failover.\nAlso warns about nearly full disks, expiring certificates, process\nstalls and low open-file limits.\n\nExit codes: 0 no problems (warnings are possible); 1 problems found; 2 usage; 4 wrong secret; 5 no server found.',
  usage: 'doctor [<host:port>] [--json] [flags]',
  examples: {
    'Check the local cluster': 'jwp doctor',
    'Print findings as JSON': `jwp doctor --json | jq '.findings[].what'`,
  },
  args: {
    address: argument({ description: 'Any server of the cluster: host:port or a local port' }),
  },
  options: doctorOptions,
  flags: flagsFrom(operatorTlsOptions),
  context: 'operator',
  async run(settings, { flags }) {
    const { runDoctor } = await import('../actions/doctor/run-doctor.js')
    await runDoctor({
      ...settings,
      ...(await readCredentials(doctorOptions, flags)),
      address: namedServer(settings.address, settings),
    })
  },
})
