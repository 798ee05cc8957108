import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { eventsOptions } from '../options/events-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class EventsCommand extends Command {
  static override summary = 'Tell what happens to the servers: who joins, is lost, becomes the root, logs in.'

  static override description =
    prose(`Events of all servers of the network, or of the one that is named. On a terminal they are words, in a pipe lines of JSON
with the fields that the servers' logs have (--json), and logins besides.

On one machine, the tokens are found by themselves. From elsewhere, give the --operator-token that all servers were
started with, and speak TLS. Programs without that token can subscribe to $sys/events, if a rule allows them to.

Exit codes: 0 done, or ended by Ctrl-C; 2 usage; 4 wrong token; 5 no server there.`)

  static override usage = 'events [<server>] [--follow] [--last <n>] [--json] [flags]'

  static override examples = [
    { description: 'As it happens', command: 'jwp events --follow' },
    {
      description: 'Which servers were lost',
      command: `jwp events --last 1000 | jq 'select(.event == "child-lost")'`,
    },
    {
      description: 'Let a program of the user ops hear of them',
      command: "jwp access allow subscribe '$sys/events' --who user:ops",
    },
  ]

  static override args = {
    server: argument({ description: 'Only this one: its name, host:port, or a port of this machine' }),
  }

  static override flags = { ...flagsFrom(eventsOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(EventsCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runEvents } = await import('../events/run-events.js')
    await runEvents({
      ...settingsOf(eventsOptions, flags),
      server: args.server,
      token: givenSecret(eventsOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
