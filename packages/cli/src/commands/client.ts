import { Command } from '@oclif/core/command'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { clientOptions } from '../options/client-options.js'

export default class ClientCommand extends Command {
  static override summary = 'Publish and receive messages interactively or in a pipe.'

  static override description = prose(
    'On a terminal, each line you type is published: a JSON object as is, other text as {"text": "..."}. Malformed JSON asks for\nconfirmation. /join team/red switches to a topic and /leave returns to broadcasts; see also /help, /who and /quit. //text\npublishes "/text". Incoming messages show their user and time. If the server fails, the client fails over without loss or\nduplicates.\n\nWith --device, subscriptions are durable: the next run rejoins your topics and shows the messages you missed.\n\nIn a pipe, input and output are JSON lines. The client exits once its input has ended and every message is acknowledged.\nWith --listen it keeps running and prints incoming messages.\n\nWithout -u you are anonymous. -u alone registers the name with a generated password, shown once. -u with -s logs in.\n\nExit codes: 0 all acknowledged; 1 not all acknowledged; 2 usage; 4 rejected (wrong password, name taken); 5 server\nunreachable.',
  )

  static override usage = 'client -rp <port> [-rh <host>] [-u <name> [-s <secret>]] [flags]'

  static override examples = [
    { description: 'Connect anonymously', command: 'jwp client -rp 3781' },
    { description: 'Register the name aaron', command: 'jwp client -rp 3781 -u aaron' },
    { description: 'Log in', command: 'JWP_CLIENT_SECRET=... jwp client -rp 3781 -u aaron' },
    {
      description: 'Publish one message from a script',
      command: `echo '{"text":"hello"}' | jwp client -rp 3781`,
    },
    { description: 'Join a topic', command: 'jwp client -rp 3781 --topic team/red' },
    { description: 'Show users going online and offline', command: 'jwp client -rp 3781 --presence' },
    {
      description: 'Print all broadcasts',
      command: 'jwp client -rp 3781 --listen </dev/null | jq .activity',
    },
  ]

  static override flags = flagsFrom(clientOptions)

  async run(): Promise<void> {
    const { flags } = await this.parse(ClientCommand)
    const settings = settingsOf(clientOptions, flags)
    const { presence, listen, count, topic } = settings
    const { loginFromFlags } = await import('../client/login-from-flags.js')
    const { runClient } = await import('../client/run-client.js')
    await runClient({ ...loginFromFlags(settings, flags), presence, listen, count, topic })
  }
}
