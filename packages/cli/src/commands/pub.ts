import { toggle } from '@jwp/protocol/options'
import { whyNoTopic } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { defineCommand } from '../flags/define-command.js'
import { loginOptions, usualPort } from '../options/login-options.js'

export default defineCommand({
  summary: 'Publish messages to a topic.',
  description:
    'Only subscribers of the topic receive the message. A JSON object is published as is, other text as {"text": "..."}. With -\nor no message, reads one JSON object per line from standard input. Exits once every message is acknowledged.\n\nExit codes: 0 all acknowledged; 1 not all acknowledged; 2 usage; 4 rejected (wrong password); 5 server unreachable.',
  usage: 'pub <topic> [<activity> | -] [--raw] [--retain] [-rp <port>] [-rh <host>] [flags]',
  examples: {
    'Publish a JSON message': `jwp pub team/red '{"text":"hi"}'`,
    'Publish text': 'jwp pub team/red hello',
    'Retain a value for future subscribers': 'jwp pub lamp/kitchen on --retain',
    'Send exactly ON to an MQTT device': 'jwp pub lamp/kitchen/set ON --raw',
    'Publish a file of JSON lines': 'jwp pub team/red - <lines.json',
  },
  args: {
    topic: argument({ required: true, description: 'Topic to publish to, such as team/red' }),
    activity: argument({ description: 'A JSON object or text; - reads standard input' }),
  },
  options: {
    ...usualPort,
    ...loginOptions,
    retain: {
      flag: 'retain',
      kind: toggle,
      help: "Retain as the topic's last value for future subscribers; {} clears it",
    },
    raw: {
      flag: 'raw',
      kind: toggle,
      help: 'Publish the argument, or all of standard input, byte for byte as one message',
    },
    json: {
      flag: 'json',
      kind: toggle,
      help: "Print each message's log position as a line of JSON with epoch, index and timestamp",
    },
  },
  async run({ topic, activity, retain, raw, json, ...login }, { flags }) {
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined)
      throw CliFailure.usage(`invalid topic ${JSON.stringify(topic)}: ${whyNot}`, 'jwp pub team/red hello')
    const { loginFromFlags } = await import('../client/login-from-flags.js')
    const { runPub } = await import('../client/run-pub.js')
    const text = activity === '-' ? undefined : activity
    await runPub({ ...loginFromFlags(login, flags), topic, retain, raw, text, json })
  },
})
