import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { namedServer } from '../options/named-server.js'
import { doctorOptions } from '../options/tree-options.js'
import { operatorFlags, operatorSettings } from '../options/operator-options.js'

export default class DoctorCommand extends Command {
  static override summary = 'Diagnose a cluster and suggest fixes.'

  static override description = prose(
    'Queries all servers, like "jwp tree". Reports unreachable or orphaned servers, partitions, an unreachable clock, clock skew,\nmixed versions, pending messages and missing failover. Also warns about nearly full disks, expiring certificates, process\nstalls and low open-file limits.\n\nExit codes: 0 no problems (warnings are possible); 1 problems found; 2 usage; 4 wrong secret; 5 no server found.',
  )

  static override usage = 'doctor [<host:port>] [-s <secret>] [--json]'

  static override examples = [
    { description: 'Check the local cluster', command: 'jwp doctor' },
    { description: 'Print findings as JSON', command: `jwp doctor --json | jq '.findings[].what'` },
  ]

  static override args = {
    address: argument({ description: 'Any server of the cluster: host:port or a local port' }),
  }

  static override flags = operatorFlags(doctorOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(DoctorCommand)
    const { runDoctor } = await import('../doctor/run-doctor.js')
    const settings = await operatorSettings(doctorOptions, flags)
    await runDoctor({ ...settings, address: namedServer(args.address, settings) })
  }
}
