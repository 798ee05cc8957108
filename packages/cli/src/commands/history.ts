import { maxHistoryLimit, whyNoFilter } from '@jwp/protocol'
import { count, toggle } from '@jwp/protocol/options'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { pageBound } from '../shared/options/history-kinds.js'
import { warnIfLiteral } from '../shared/options/literal-filter.js'
import { loginOptions, portOption } from '../shared/options/login-options.js'

export default defineCommand({
  summary: 'Print past messages of topics and exit.',
  description:
    'Prints one page, oldest first: by default the newest messages. The cursor for the next page goes to stderr, and works at\nany server. $broadcast selects messages without a topic.\n\nExit codes: 0 done; 2 usage or invalid cursor; 4 rejected (wrong password, no permission); 5 server unreachable; 6 messages\nmay be missing.',
  usage: 'history <filter>... [--before <cursor|when> | --after <cursor|when>] [--limit <n>] [--all] [flags]',
  examples: {
    'Print the last 50 messages of a room': 'jwp history chat/lobby',
    'Export the last day as JSON lines': `jwp history 'chat/#' --after 1d --all --json`,
  },
  /** Accept any number of filter arguments. */
  strict: false,
  args: { filter: argument({ required: true, description: 'Topic filter, such as chat/#, or $broadcast' }) },
  context: 'client',
  options: {
    ...portOption,
    ...loginOptions,
    before: {
      flag: 'before',
      kind: pageBound,
      otherwise: 'now',
      help: 'Read backwards from a cursor, a date, or an age such as 10min',
    },
    after: {
      flag: 'after',
      kind: pageBound,
      otherwise: 'none',
      help: 'Read forwards from a cursor, a date or an age',
    },
    limit: {
      flag: 'limit',
      kind: count('messages'),
      otherwise: '50, or 1000 with --all',
      help: `Messages per page, at most ${maxHistoryLimit}`,
    },
    all: { flag: 'all', kind: toggle, help: 'Print all pages, oldest first' },
    json: { flag: 'json', kind: toggle, help: 'Print each message as a line of JSON' },
  },
  async run({ before, after, limit, all, json, ...login }, { flags, argv }) {
    const example = `jwp history 'chat/#' --after 1h --limit 100`
    const filters = argv.filter((filter) => filter !== '$broadcast')
    for (const filter of filters) {
      const whyNot = whyNoFilter(filter)
      if (whyNot !== undefined)
        throw CliFailure.usage(`invalid filter ${JSON.stringify(filter)}: ${whyNot}`, example)
      warnIfLiteral(filter)
    }
    if (before !== undefined && after !== undefined)
      throw CliFailure.usage('--before and --after cannot be used together', example)
    if (limit !== undefined && limit > maxHistoryLimit)
      throw CliFailure.usage(`--limit is at most ${maxHistoryLimit}`, `jwp history 'chat/#' --all`)
    const { loginFromFlags } = await import('../actions/client/login-from-flags.js')
    const { runHistory } = await import('../actions/client/run-history.js')
    const broadcasts = filters.length < argv.length
    await runHistory(loginFromFlags(login, flags), { filters, broadcasts, before, after, limit, all, json })
  },
})
