import { Command } from '@oclif/core/command'
import { whyNoFilter } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { subOptions } from '../options/sub-options.js'

export default class SubCommand extends Command {
  static override summary = 'Print the activities of some topics.'

  static override description =
    prose(`A topic has levels, separated by slashes. In a filter, + stands for one level, and # at the end for all that follow. Quote
it: shells take # for a comment. An activity is printed once, however many filters match.

First come the activities that were published with --retain, the last one of each topic. With --last or --from, what was said
before comes as well.

When its server dies, it goes on at another one, and nothing is lost or doubled.

With --device, the filters belong to this device of the user until --forget: what comes while the command does not run is
printed first when it runs again, for as long as servers keep it.

Exit codes: 0 ended as asked; 2 usage; 4 refused (wrong secret); 5 no server there.`)

  static override usage =
    'sub <filter>... [-rp <port>] [-rh <host>] [--json] [--count <n>] [--last <n> | --from <time>] [flags]'

  static override examples = [
    { description: 'All that concerns the teams', command: `jwp sub 'team/#'` },
    { description: 'Two topics', command: 'jwp sub team/red lobby' },
    {
      description: 'What was said in the last ten minutes, and what follows',
      command: `jwp sub 'team/#' --from 10min`,
    },
    {
      description: 'All that came since the last time, and the end of it',
      command: `jwp sub 'team/#' -u ann --device laptop
jwp sub 'team/#' -u ann --device laptop --forget`,
    },
    { description: 'The next activity, for a script', command: `jwp sub 'team/+/chat' --json --count 1` },
  ]

  /** Further filters follow the first. */
  static override strict = false

  static override args = {
    filter: argument({ required: true, description: 'What to listen to, such as team/red or team/#' }),
  }

  static override flags = flagsFrom(subOptions)

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(SubCommand)
    const filters = argv as string[]
    for (const filter of filters) {
      const whyNot = whyNoFilter(filter)
      if (whyNot !== undefined)
        throw new CliFailure(`${JSON.stringify(filter)} is no filter: ${whyNot}`, {
          advice: `jwp sub 'team/#'`,
          exitCode: exitCodes.usage,
        })
    }
    const { json, count, forget, last, from: time, ...login } = settingsOf(subOptions, flags)
    if (last !== undefined && time !== undefined)
      throw new CliFailure('--last and --from say two beginnings: use one of them', {
        advice: `jwp sub 'team/#' --last 10`,
        exitCode: exitCodes.usage,
      })
    const from = last !== undefined ? { last } : time !== undefined ? { time } : undefined
    const { loginFromFlags } = await import('../client/login-from-flags.js')
    const { runSub } = await import('../client/run-sub.js')
    await runSub({ ...loginFromFlags(login, flags), filters, json, count, from, forget })
  }
}
