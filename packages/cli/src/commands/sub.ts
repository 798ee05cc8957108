import { count, text, toggle } from '@jwp/protocol/options'
import { whyNoFilter, whyNoGroupName } from '@jwp/protocol'
import { argument } from '../shared/flags/argument.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { loginOptions, portOption } from '../shared/options/login-options.js'
import { moment } from '../shared/options/moment-kind.js'

export default defineCommand({
  summary: 'Subscribe to topics and print their messages.',
  description:
    "Topic levels are separated by slashes. In a filter, + matches one level and a trailing # matches all remaining levels. Quote\nfilters, since # starts a shell comment. A message is printed once even if several filters match.\n\nEach topic's retained message is printed first. --last and --from also replay history.\n\nIf the server fails, the subscriber fails over without loss or duplicates.\n\nWith --device, the subscription is durable until --forget: the next run first prints the messages it missed, within the\nservers' retention.\n\nWith --group, the members of a consumer group share the messages, and each is printed at least once. The group keeps\nits messages while it has no members.\n\nExit codes: 0 done; 2 usage; 4 rejected (wrong password); 5 server unreachable.",
  usage:
    'sub <filter>... [-rp <port>] [-rh <host>] [--json | --raw] [--count <n>] [--last <n> | --from <time>] [flags]',
  examples: {
    'Subscribe to all team topics': `jwp sub 'team/#'`,
    'Subscribe to two topics': 'jwp sub team/red lobby',
    'Replay the last ten minutes, then follow': `jwp sub 'team/#' --from 10min`,
    'Resume a durable subscription': `jwp sub 'team/#' -u ann --device laptop`,
    'Delete that subscription': `jwp sub 'team/#' -u ann --device laptop --forget`,
    'Share the messages with other members of a group': `jwp sub 'jobs/#' --group mailer`,
    'Print the next message as JSON and exit': `jwp sub 'team/+/chat' --json --count 1`,
  },
  /** Accept any number of filter arguments. */
  strict: false,
  args: {
    filter: argument({ required: true, description: 'Topic filter, such as team/red or team/#' }),
  },
  context: 'client',
  options: {
    ...portOption,
    ...loginOptions,
    json: { flag: 'json', kind: toggle, help: 'Print each message as a line of JSON' },
    raw: { flag: 'raw', kind: toggle, help: 'Print only the bytes of each payload, followed by a newline' },
    last: {
      flag: 'last',
      kind: count('activities'),
      otherwise: 'none',
      help: 'First replay this many recent messages, within retention',
    },
    from: {
      flag: 'from',
      kind: moment,
      otherwise: 'now',
      help: 'First replay messages since a date, or an age such as 10min',
    },
    group: {
      flag: 'group',
      kind: text('<name>'),
      otherwise: 'none',
      excludes: ['last', 'from', 'device'],
      help: 'Join this consumer group, and print only a share of the messages',
    },
    removals: {
      flag: 'removals',
      kind: toggle,
      excludes: ['group'],
      help: 'Also print a line when a retained message expires or is purged',
    },
    forget: {
      flag: 'forget',
      kind: toggle,
      needs: ['device'],
      help: 'Delete these durable subscriptions of the device and exit',
    },
    count: {
      flag: 'count',
      kind: count('activities'),
      otherwise: 'unlimited',
      help: 'Exit after this many messages',
    },
  },
  async run(
    { json, raw, count, forget, group, removals, last, from: time, ...login },
    { flags, argv: filters },
  ) {
    for (const filter of filters) {
      const whyNot = whyNoFilter(filter)
      if (whyNot !== undefined)
        throw CliFailure.usage(`invalid filter ${JSON.stringify(filter)}: ${whyNot}`, `jwp sub 'team/#'`)
    }
    if (last !== undefined && time !== undefined)
      throw CliFailure.usage('--last and --from cannot be used together', `jwp sub 'team/#' --last 10`)
    if (json && raw)
      throw CliFailure.usage('--json and --raw cannot be used together', `jwp sub 'team/#' --raw`)
    if (group !== undefined) {
      const whyNot = filters.length > 1 ? 'a group has one filter' : whyNoGroupName(group)
      if (whyNot !== undefined)
        throw CliFailure.usage(`--group: ${whyNot}`, `jwp sub 'jobs/#' --group mailer`)
    }
    const from = last !== undefined ? { last } : time !== undefined ? { time } : undefined
    if (forget) (await import('../shared/context/active-context.js')).announceContext()
    const { loginFromFlags } = await import('../actions/client/login-from-flags.js')
    const { runSub } = await import('../actions/client/run-sub.js')
    await runSub({
      ...loginFromFlags(login, flags),
      filters,
      json,
      raw,
      count,
      from,
      forget,
      group,
      removals,
    })
  },
})
