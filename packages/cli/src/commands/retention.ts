import { ageText, hasLimit, sizeText, whyNoRetentionFilter } from '@jwp/protocol'
import { count, toggle } from '@jwp/protocol/options'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { policyAge, policyBytes } from '../shared/options/history-kinds.js'
import { warnIfLiteral } from '../shared/options/literal-filter.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import type { Listing } from '../actions/rules/retention-store.js'
import { print, printJson } from '../shared/terminal/print.js'

export default operatorCommand({
  summary: 'Manage retention policies: how much history topics keep.',
  description:
    'A policy applies to the topics that match its filter; $broadcast matches messages without a topic. If several match, the\nmost specific one wins. Age and messages count per topic, bytes per policy. "set" replaces all limits of the policy.\n\n"export" prints all policies as YAML. "apply" replaces all policies with those of such a file, in an order that deletes\nno message that both the old and the new policies keep.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'retention list|export | retention apply <file> | retention set|remove <filter> [flags]',
  examples: {
    'Keep a month of chat': "jwp retention set 'chat/#' --age 30d --bytes 2GiB",
    'List all policies': 'jwp retention list',
    'Save all policies': 'jwp retention export > retention.yaml',
    'Show what a file would change': 'jwp retention apply retention.yaml --dry-run',
  },
  args: {
    action: argument({ required: true, description: 'list, set, remove, export or apply' }),
    filter: argument({ description: 'Topic filter, such as chat/#, or $broadcast; for "apply", the file' }),
  },
  options: {
    age: { flag: 'age', kind: policyAge, otherwise: 'unlimited', help: 'Delete messages older than this' },
    messages: {
      flag: 'messages',
      kind: count('messages'),
      otherwise: 'unlimited',
      help: 'Keep at most this many messages per topic',
    },
    bytes: {
      flag: 'bytes',
      kind: policyBytes,
      otherwise: 'unlimited',
      help: 'Keep at most this much for all topics of the policy together',
    },
    dryRun: { flag: 'dry-run', kind: toggle, help: 'With "apply": show the difference, and change nothing' },
    as: operatorOptions.as,
    json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
  },
  advice: 'jwp retention list',
  shortest: 'jwp retention list',
  async run({ action: typed, filter, age, messages, bytes, dryRun, as, json }, server) {
    const action = typed.toLowerCase()
    const limits = { ageMs: age, messages, bytes }
    if (!['list', 'set', 'remove', 'export', 'apply'].includes(action))
      throw wrong(`unknown action ${JSON.stringify(action)}: expected list, set, remove, export, apply`)
    if (action !== 'set' && hasLimit(limits)) throw wrong(`"${action}" takes no limits`)
    if (dryRun && action !== 'apply') throw wrong('only "apply" takes --dry-run')
    if (action === 'export' || action === 'apply') {
      const { retentionStore } = await import('../actions/rules/retention-store.js')
      const { runFileAction } = await import('../actions/rules/run-file-action.js')
      return runFileAction(retentionStore(server, operatorName(as)), {
        action,
        path: filter,
        dryRun,
        json,
      })
    }
    if (action === 'list') {
      if (filter !== undefined) throw wrong('"list" takes no filter')
      const listing = await server.ask<Listing>('/retention')
      return json ? printJson(listing) : print(await tableOf(listing))
    }
    const whyNot = filter === undefined ? 'a policy requires a topic filter' : whyNoRetentionFilter(filter)
    if (whyNot !== undefined) throw wrong(whyNot)
    if (action === 'set' && !hasLimit(limits)) throw wrong('a policy requires --age, --messages or --bytes')
    if (age === 0 || bytes === 0) throw wrong('a limit must be more than 0; "jwp purge" deletes messages')
    if (action === 'set') warnIfLiteral(filter!)
    const { index } = await server.ask('/retention', {
      does: action,
      filter,
      ...limits,
      by: operatorName(as),
    })
    if (json) printJson({ index })
    else print(`done: applies after log index ${index}`)
  },
})

async function tableOf({ policies, default: fallback }: Listing): Promise<string> {
  const { textColumns } = await import('../shared/terminal/text-columns.js')
  const shown = (limit: number | null, text: (limit: number) => string): string =>
    limit === null ? '-' : text(limit)
  const rows = [...policies, { ...fallback, filter: '(default)' }].map(
    ({ filter, ageMs, messages, bytes }) => [
      filter,
      shown(ageMs, ageText),
      shown(messages, String),
      shown(bytes, sizeText),
    ],
  )
  rows.at(-1)![3] += ' per topic'
  const cells = [['FILTER', 'AGE', 'MESSAGES', 'BYTES'], ...rows].map((row) => row.map((text) => ({ text })))
  return textColumns(cells, (_style, text) => text).join('\n')
}

const wrong = (info: string): CliFailure => CliFailure.usage(info, "jwp retention set 'chat/#' --age 30d")
