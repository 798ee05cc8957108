import { accessKinds, whyNoRule } from '@jwp/protocol'
import { text, toggle } from '@jwp/protocol/options'
import { argument } from '../flags/argument.js'
import { operatorCommand } from '../flags/operator-command.js'
import { operatorOptions } from '../options/operator-options.js'
import { operatorName } from '../access/operator-name.js'
import type { OperatorClient } from '../access/operator-answer.js'
import { CliFailure } from '../failure/cli-failure.js'
import { print, printJson } from '../terminal/print.js'

interface Rule {
  readonly who: string
  readonly may: string
  readonly filter: string
  readonly verdict: string
  readonly literal?: boolean
}

const verdicts: Readonly<Record<string, string>> = { allow: 'allow', deny: 'deny', reset: 'default' }

export default operatorCommand({
  summary: 'Manage ACLs: who may publish or subscribe to which topics, and use which groups.',
  description:
    'A rule names a principal, an operation (publish or subscribe) and a topic filter; $broadcast matches messages without a\ntopic, and $presence the list of online users. The levels {user} and {client} stand for the user name and the client id.\nDeny rules win. Anything no rule matches is allowed, unless the servers run with --access closed. "allow group NAME"\nreserves a consumer group name. "reset" removes a rule. A change applies to all deliveries after its log index, and\nto what a server accepts once it has received the change.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'access list | access allow|deny|reset publish|subscribe|group <filter> [--who <who>] [flags]',
  examples: {
    'List all rules': 'jwp access list',
    'Stop anonymous clients from publishing news': "jwp access deny publish 'news/#' --who anonymous",
    'Hide a topic from one user': 'jwp access deny subscribe team/secret --who user:aaron',
    'Give every user its own topics': "jwp access allow publish 'dev/{user}/#' --who users",
    'Let a user follow connects and disconnects': "jwp access allow subscribe '$sys/clients' --who user:ops",
    'Reserve a group name': 'jwp access allow group mailer --who user:backend',
  },
  args: {
    action: argument({ required: true, description: 'list, allow, deny or reset' }),
    may: argument({ description: 'publish, subscribe or group' }),
    filter: argument({ description: 'Topic filter, such as team/#; $broadcast; $presence; or a group name' }),
  },
  options: {
    who: {
      flag: 'who',
      kind: text('<who>'),
      default: 'everyone',
      help: 'Principal of the rule: everyone, anonymous, users (all named ones) or user:NAME',
    },
    literal: { flag: 'literal', kind: toggle, help: 'Take {user}, {client}, %u and the like as plain text' },
    as: operatorOptions.as,
    json: { flag: 'json', kind: toggle, help: 'Print the rules as one JSON object' },
  },
  advice: 'jwp access list',
  shortest: 'jwp access list',
  async run(settings, server) {
    if (settings.action !== 'list') {
      const rule = ruleOf(settings)
      if (needsLevel4(rule) && !(await supportsLevel4(server)))
        throw CliFailure.failed(
          'placeholders, --who users and group rules need feature level 4, which this server does not support',
          'upgrade all servers, then run jwp level 4',
        )
      const { index } = await server.ask('/access', { ...rule, by: operatorName(settings.as) })
      return print(`done: applies after log index ${index}`)
    }
    let { rules } = await server.ask<{ rules: Rule[] }>('/access')
    if (rules.some(hasPlaceholders) && !(await supportsLevel4(server)))
      rules = rules.map((rule) => (hasPlaceholders(rule) ? { ...rule, literal: true } : rule))
    if (settings.json) printJson({ rules })
    else if (rules.length === 0) print('no ACL rules')
    else
      for (const { verdict, may, filter, who, literal } of rules)
        print(`${verdict} ${may} ${filter} --who ${who}${literal === true ? ' --literal' : ''}`)
  },
})

function ruleOf({
  action,
  may,
  filter,
  who,
  literal = false,
}: {
  action: string
  may: string | undefined
  filter: string | undefined
  who: string
  literal: boolean | undefined
}): Rule {
  const verdict = Object.hasOwn(verdicts, action) ? verdicts[action] : undefined
  if (verdict === undefined)
    throw wrong(`unknown action ${JSON.stringify(action)}: expected list, allow, deny, reset`)
  const kind = accessKinds.find((each) => each === may)
  if (kind === undefined) throw wrong(`a rule requires an operation: ${accessKinds.join(', ')}`)
  if (filter === undefined)
    throw wrong(`a rule requires a ${kind === 'group' ? 'group name' : 'topic filter'}`)
  const whyNot = whyNoRule({ who, may: kind, filter }, literal || verdict === 'default')
  if (whyNot !== undefined) throw wrong(whyNot)
  return { who, may: kind, filter, verdict, ...(literal && { literal }) }
}

const hasPlaceholders = ({ filter, literal }: Rule): boolean =>
  literal !== true && filter.split('/').some((level) => level === '{user}' || level === '{client}')

/** An older server would store a placeholder as text. Resetting such a rule is harmless. */
const needsLevel4 = (rule: Rule): boolean =>
  rule.who === 'users' || rule.may === 'group' || (rule.verdict !== 'default' && hasPlaceholders(rule))

const supportsLevel4 = async (server: OperatorClient): Promise<boolean> =>
  (await server.ask<{ newest: number }>('/level')).newest >= 4

const wrong = (info: string): CliFailure => CliFailure.usage(info, "jwp access deny subscribe 'team/#'")
