import { duration, text as textKind, toggle } from '@jwp/protocol/options'
import { whyNoTopic } from '@jwp/protocol'
import { parseCursor, whyNoExpiry } from '@jwp/protocol/internal'
import { argument } from '../shared/flags/argument.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { loginOptions, portOption } from '../shared/options/login-options.js'

export default defineCommand({
  summary: 'Publish messages to a topic.',
  description:
    'Only subscribers of the topic receive the message. A JSON object is published as is, other text as {"text": "..."}. With -\nor no message, reads JSON objects from standard input, each on one line or over several. Exits once every message is\nacknowledged.\n\nExit codes: 0 all acknowledged; 1 not all acknowledged; 2 usage; 4 rejected (wrong password); 5 server unreachable; 7 the\ncondition of --if-last did not hold.',
  usage: 'pub <topic> [<activity> | -] [--raw] [--retain] [-rp <port>] [-rh <host>] [flags]',
  examples: {
    'Publish a JSON message': `jwp pub team/red '{"text":"hi"}'`,
    'Publish text': 'jwp pub team/red hello',
    'Retain a value for future subscribers': 'jwp pub lamp/kitchen on --retain',
    'In strict mode, create a value that expires, unless the topic has one':
      'jwp pub locks/report ann --retain --if-last none --expiry 30s',
    'Send exactly ON to an MQTT device': 'jwp pub lamp/kitchen/set ON --raw',
    'Publish a file of JSON lines': 'jwp pub team/red - <lines.json',
  },
  args: {
    topic: argument({ required: true, description: 'Topic to publish to, such as team/red' }),
    activity: argument({ description: 'A JSON object or text; - reads standard input' }),
  },
  context: 'client',
  options: {
    ...portOption,
    ...loginOptions,
    retain: {
      flag: 'retain',
      kind: toggle,
      help: "Retain as the topic's last value for future subscribers; {} clears it",
    },
    ifLast: {
      flag: 'if-last',
      kind: textKind('<cursor|none>'),
      otherwise: 'no condition',
      help: "In strict mode, with --retain: publish only if this is the cursor of the topic's retained message",
    },
    expiryMs: {
      flag: 'expiry',
      kind: duration,
      otherwise: 'never',
      help: 'Stop retaining and replaying the message after this time, in whole seconds',
    },
    raw: {
      flag: 'raw',
      kind: toggle,
      help: 'Publish the argument, or all of standard input, byte for byte as one message',
    },
    json: {
      flag: 'json',
      kind: toggle,
      help: "Print each message's log position as a line of JSON with epoch, index, timestamp and cursor",
    },
  },
  async run({ topic, activity, retain, ifLast, expiryMs, raw, json, ...login }, { flags }) {
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined)
      throw CliFailure.usage(`invalid topic ${JSON.stringify(topic)}: ${whyNot}`, 'jwp pub team/red hello')
    if (ifLast !== undefined && ifLast !== 'none' && parseCursor(ifLast) === undefined)
      throw CliFailure.usage(
        `--if-last must be a cursor or none, not ${JSON.stringify(ifLast)}`,
        'jwp get TOPIC --json',
      )
    if (ifLast !== undefined && !retain) throw CliFailure.usage('--if-last needs --retain', 'jwp pub --help')
    const expirySeconds = expiryMs === undefined ? undefined : expiryMs / 1_000
    const badExpiry = expirySeconds === undefined ? undefined : whyNoExpiry(expirySeconds)
    if (badExpiry !== undefined)
      throw CliFailure.usage(`--expiry ${badExpiry}, not ${expiryMs}ms`, '--expiry 30s')
    const { loginFromFlags } = await import('../actions/client/login-from-flags.js')
    const { runPub } = await import('../actions/client/run-pub.js')
    const text = activity === '-' ? undefined : activity
    await runPub({
      ...loginFromFlags(login, flags),
      topic,
      retain,
      ifLast: ifLast === 'none' ? null : ifLast,
      expirySeconds,
      raw,
      text,
      json,
    })
  },
})
