import { Command } from '@oclif/core/command'
import { whyNoTopic } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { pubOptions } from '../options/pub-options.js'

export default class PubCommand extends Command {
  static override summary = 'Publish messages to a topic.'

  static override description = prose(
    'Only subscribers of the topic receive the message. A JSON object is published as is, other text as {"text": "..."}. With -\nor no message, reads one JSON object per line from standard input. Exits once every message is acknowledged.\n\nExit codes: 0 all acknowledged; 1 not all acknowledged; 2 usage; 4 rejected (wrong password); 5 server unreachable.',
  )

  static override usage = 'pub <topic> [<activity> | -] [--retain] [-rp <port>] [-rh <host>] [flags]'

  static override examples = [
    { description: 'Publish a JSON message', command: `jwp pub team/red '{"text":"hi"}'` },
    { description: 'Publish text', command: 'jwp pub team/red hello' },
    { description: 'Retain a value for future subscribers', command: 'jwp pub lamp/kitchen on --retain' },
    { description: 'Publish a file of JSON lines', command: 'jwp pub team/red - <lines.json' },
  ]

  static override args = {
    topic: argument({ required: true, description: 'Topic to publish to, such as team/red' }),
    activity: argument({ description: 'A JSON object or text; - reads standard input' }),
  }

  static override flags = flagsFrom(pubOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(PubCommand)
    const { topic, activity } = args
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined)
      throw new CliFailure(`invalid topic ${JSON.stringify(topic)}: ${whyNot}`, {
        advice: 'jwp pub team/red hello',
        exitCode: exitCodes.usage,
      })
    const { loginFromFlags } = await import('../client/login-from-flags.js')
    const { runPub } = await import('../client/run-pub.js')
    const { retain, json, ...login } = settingsOf(pubOptions, flags)
    const text = activity === '-' ? undefined : activity
    await runPub({ ...loginFromFlags(login, flags), topic, retain, text, json })
  }
}
