import { count, toggle } from '@jwp/protocol/options'
import { defineCommand } from '../shared/flags/define-command.js'
import { loginOptions, portOption } from '../shared/options/login-options.js'
import { topic } from '../shared/options/topic-kind.js'

export default defineCommand({
  summary: 'Publish and receive messages interactively or in a pipe.',
  description:
    'On a terminal, each line you type is published: a JSON object as is, other text as {"text": "..."}. Malformed JSON asks for\nconfirmation. /join team/red switches to a topic and /leave returns to broadcasts; see also /help, /who and /quit. //text\npublishes "/text". Incoming messages show their user and time. If the server fails, the client fails over without loss or\nduplicates.\n\nWith --device, subscriptions are durable: the next run rejoins your topics and shows the messages you missed.\n\nIn a pipe, input and output are JSON lines. The client exits once its input has ended and every message is acknowledged.\nWith --listen it keeps running and prints incoming messages.\n\nWithout -u you are anonymous. -u alone registers the name with a generated password, shown once. -u with -s logs in.\n\nExit codes: 0 all acknowledged; 1 not all acknowledged; 2 usage; 4 rejected (wrong password, name taken); 5 server\nunreachable.',
  usage: 'client -rp <port> [-rh <host>] [-u <name> [-s <secret>]] [flags]',
  examples: {
    'Connect anonymously': 'jwp client -rp 3781',
    'Register the name aaron': 'jwp client -rp 3781 -u aaron',
    'Log in': 'JWP_CLIENT_SECRET=... jwp client -rp 3781 -u aaron',
    'Publish one message from a script': `echo '{"text":"hello"}' | jwp client -rp 3781`,
    'Join a topic': 'jwp client -rp 3781 --topic team/red',
    'Show users going online and offline': 'jwp client -rp 3781 --presence',
    'Print all broadcasts': 'jwp client -rp 3781 --listen </dev/null | jq .activity',
  },
  context: 'client',
  options: {
    ...portOption,
    ...loginOptions,
    topic: {
      flag: 'topic',
      kind: topic,
      otherwise: 'everybody',
      help: 'Publish and subscribe to this topic; in a pipe, print only its messages',
    },
    presence: {
      flag: 'presence',
      kind: toggle,
      help: 'Show users going online and offline; in a pipe as lines {"presence": {"username", "online", "time"}}',
    },
    listen: {
      flag: 'listen',
      kind: toggle,
      help: 'In a pipe: keep running after the input ends, until interrupted',
    },
    count: {
      flag: 'count',
      kind: count('broadcasts'),
      otherwise: 'unlimited',
      help: 'In a pipe: exit after this many messages',
    },
  },
  async run(settings, { flags }) {
    const { loginFromFlags } = await import('../actions/client/login-from-flags.js')
    const { logIn } = await import('../actions/client/log-in.js')
    const { runInteractive } = await import('../actions/client/interactive.js')
    const { pipe } = await import('../actions/client/pipe.js')
    const { presence, topic, device } = settings
    const isTerminal = process.stdin.isTTY && process.stdout.isTTY
    const connection = await logIn({
      ...loginFromFlags(settings, flags),
      presence: presence || isTerminal,
      broadcasts: isTerminal || topic === undefined,
    })
    if (isTerminal) await runInteractive(connection, { showsPresence: presence, topic, device })
    else await pipe(connection, settings)
  },
})
