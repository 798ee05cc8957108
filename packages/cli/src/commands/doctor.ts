import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { namedServer } from '../options/named-server.js'
import { doctorOptions } from '../options/tree-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class DoctorCommand extends Command {
  static override summary = 'Say what is wrong with a network, or will be, and what to do next.'

  static override description =
    prose(`Asks all servers, as "jwp tree" does: which are silent or find no parent, whether there are several trees, whether
the clock answers, whether calendars and versions differ, what waits, and who would take over. It also tells of
disks that are nearly full, certificates that expire, late timers, and too low a limit of open files.

Exit codes: 0 nothing is wrong now (there may be risks); 1 something is; 2 usage; 4 wrong secret; 5 no server found.`)

  static override usage = 'doctor [<host:port>] [-s <secret>] [--json]'

  static override examples = [
    { description: 'The network of this machine', command: 'jwp doctor' },
    { description: 'For a script', command: `jwp doctor --json | jq '.findings[].what'` },
  ]

  static override args = {
    address: argument({ description: 'A server of the network, host:port or a port of this machine' }),
  }

  static override flags = { ...flagsFrom(doctorOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(DoctorCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runDoctor } = await import('../doctor/run-doctor.js')
    const settings = settingsOf(doctorOptions, flags)
    await runDoctor({
      ...settings,
      address: namedServer(args.address, settings),
      secret: givenSecret(doctorOptions.secret, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
