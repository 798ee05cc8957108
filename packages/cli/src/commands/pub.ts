import { Command } from '@oclif/core/command'
import { whyNoTopic } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { pubOptions } from '../options/pub-options.js'

export default class PubCommand extends Command {
  static override summary = 'Publish to one topic.'

  static override description =
    prose(`Only clients that have subscribed to the topic get the activity. A JSON object is published as it is, any other text as
{"text": "..."}. With -, or without an activity, each line of the input is a JSON object. It ends when the network has
acknowledged everything.

Exit codes: 0 everything acknowledged; 1 something was not; 2 usage; 4 refused (wrong secret); 5 no server there.`)

  static override usage = 'pub <topic> [<activity> | -] [--retain] [-rp <port>] [-rh <host>] [flags]'

  static override examples = [
    { description: 'One activity', command: `jwp pub team/red '{"text":"hi"}'` },
    { description: 'A text', command: 'jwp pub team/red hello' },
    { description: 'How a lamp is, also for who asks later', command: 'jwp pub lamp/kitchen on --retain' },
    { description: 'A file of JSON lines', command: 'jwp pub team/red - <lines.json' },
  ]

  static override args = {
    topic: argument({ required: true, description: 'Who takes it gets the activity, such as team/red' }),
    activity: argument({ description: 'A JSON object, or text; - reads lines' }),
  }

  static override flags = flagsFrom(pubOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(PubCommand)
    const { topic, activity } = args
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined)
      throw new CliFailure(`${JSON.stringify(topic)} is no topic: ${whyNot}`, {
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
