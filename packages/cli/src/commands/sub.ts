import { Command } from '@oclif/core/command'
import { whyNoFilter } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { subOptions } from '../options/sub-options.js'

export default class SubCommand extends Command {
  static override summary = 'Subscribe to topics and print their messages.'

  static override description = prose(
    "Topic levels are separated by slashes. In a filter, + matches one level and a trailing # matches all remaining levels. Quote\nfilters, since # starts a shell comment. A message is printed once even if several filters match.\n\nEach topic's retained message is printed first. --last and --from also replay history.\n\nIf the server fails, the subscriber fails over without loss or duplicates.\n\nWith --device, the subscription is durable until --forget: the next run first prints the messages it missed, within the\nservers' retention.\n\nExit codes: 0 done; 2 usage; 4 rejected (wrong password); 5 server unreachable.",
  )

  static override usage =
    'sub <filter>... [-rp <port>] [-rh <host>] [--json] [--count <n>] [--last <n> | --from <time>] [flags]'

  static override examples = [
    { description: 'Subscribe to all team topics', command: `jwp sub 'team/#'` },
    { description: 'Subscribe to two topics', command: 'jwp sub team/red lobby' },
    {
      description: 'Replay the last ten minutes, then follow',
      command: `jwp sub 'team/#' --from 10min`,
    },
    {
      description: 'Resume a durable subscription, then delete it',
      command: `jwp sub 'team/#' -u ann --device laptop
jwp sub 'team/#' -u ann --device laptop --forget`,
    },
    {
      description: 'Print the next message as JSON and exit',
      command: `jwp sub 'team/+/chat' --json --count 1`,
    },
  ]

  /** Further filters follow the first. */
  static override strict = false

  static override args = {
    filter: argument({ required: true, description: 'Topic filter, such as team/red or team/#' }),
  }

  static override flags = flagsFrom(subOptions)

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(SubCommand)
    const filters = argv as string[]
    for (const filter of filters) {
      const whyNot = whyNoFilter(filter)
      if (whyNot !== undefined)
        throw new CliFailure(`invalid filter ${JSON.stringify(filter)}: ${whyNot}`, {
          advice: `jwp sub 'team/#'`,
          exitCode: exitCodes.usage,
        })
    }
    const { json, count, forget, last, from: time, ...login } = settingsOf(subOptions, flags)
    if (last !== undefined && time !== undefined)
      throw new CliFailure('--last and --from cannot be used together', {
        advice: `jwp sub 'team/#' --last 10`,
        exitCode: exitCodes.usage,
      })
    const from = last !== undefined ? { last } : time !== undefined ? { time } : undefined
    const { loginFromFlags } = await import('../client/login-from-flags.js')
    const { runSub } = await import('../client/run-sub.js')
    await runSub({ ...loginFromFlags(login, flags), filters, json, count, from, forget })
  }
}
