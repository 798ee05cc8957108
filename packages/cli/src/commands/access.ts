import { accessKinds, whyNoRule, type Verdict } from '@jwp/protocol'
import { keywordOf, readPrincipal } from '@jwp/protocol/internal'
import { text, toggle } from '@jwp/protocol/options'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { warnIfLiteral } from '../shared/options/literal-filter.js'
import { ruleText, type AclRule } from '../actions/rules/acl-rule.js'
import { print, printJson } from '../shared/terminal/print.js'

const verdicts: Readonly<Record<string, Verdict>> = { allow: 'allow', deny: 'deny', reset: 'default' }

export default operatorCommand({
  summary: 'Manage ACLs: who may publish or subscribe to which topics, and use which groups.',
  description:
    'A rule names a principal, an operation (publish or subscribe) and a topic filter; $broadcast matches messages without a\ntopic, and $presence the list of online users. The levels {user} and {client} stand for the user name and the client id.\nDeny rules win. Anything no rule matches is allowed, unless the servers run with --access closed. "allow group NAME"\nadmits to a consumer group, and reserves its name. "reset" removes a rule. A change applies to all deliveries after its log index, and\nto what a server accepts once it has received the change.\n\n"export" prints all rules as YAML. "apply" replaces all rules with those of such a file, in an order that never allows\nmore than the old or the new rules do.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage:
    'access list|settings|export | access apply <file> | access allow|deny|reset publish|subscribe|group <filter> [--who <who>] [flags]',
  examples: {
    'List all rules': 'jwp access list',
    'Show --anonymous, --registration and --access as they are in force': 'jwp access settings',
    'Stop anonymous clients from publishing news': "jwp access deny publish 'news/#' --who anonymous",
    'Hide a topic from one user': 'jwp access deny subscribe team/secret --who user:aaron',
    'Give every user its own topics': "jwp access allow publish 'dev/{user}/#' --who users",
    'Let a user follow connects and disconnects': "jwp access allow subscribe '$sys/clients' --who user:ops",
    'Reserve a group name': 'jwp access allow group mailer --who user:backend',
    'Save all rules': 'jwp access export > acl.yaml',
    'Show what a file would change': 'jwp access apply acl.yaml --dry-run',
  },
  args: {
    action: argument({ required: true, description: 'list, settings, allow, deny, reset, export or apply' }),
    may: argument({ description: 'publish, subscribe or group' }),
    filter: argument({ description: 'Topic filter, such as team/#; $broadcast; $presence; or a group name' }),
  },
  options: {
    who: {
      flag: 'who',
      kind: text('<who>'),
      otherwise: 'everyone',
      help: 'Principal of the rule: everyone, anonymous, users (all named ones) or user:NAME',
    },
    literal: { flag: 'literal', kind: toggle, help: 'Take {user}, {client}, %u and the like as plain text' },
    dryRun: { flag: 'dry-run', kind: toggle, help: 'With "apply": show the difference, and change nothing' },
    as: operatorOptions.as,
    json: { flag: 'json', kind: toggle, help: 'Print the rules or the difference as one JSON object' },
  },
  advice: 'jwp access list',
  shortest: 'jwp access list',
  async run(settings, server) {
    const { may, filter, who, literal, dryRun, json } = settings
    const action = settings.action.toLowerCase()
    if (dryRun && action !== 'apply') throw wrong('only "apply" takes --dry-run')
    if (action === 'settings') {
      if (may !== undefined)
        throw CliFailure.usage('"settings" only shows them', 'jwp server --help, to change one')
      const { printSettings } = await import('../actions/rules/print-settings.js')
      return printSettings(server, json)
    }
    const { aclStore, listRules } = await import('../actions/rules/acl-store.js')
    if (action === 'export' || action === 'apply') {
      if (filter !== undefined || who !== undefined || literal)
        throw CliFailure.usage(
          `"${action}" covers all rules in one file, and takes no filter, --who or --literal`,
        )
      const { runFileAction } = await import('../actions/rules/run-file-action.js')
      return runFileAction(await aclStore(server, operatorName(settings.as)), {
        action,
        path: may,
        dryRun,
        json,
      })
    }
    if (action !== 'list') {
      // Earlier releases stored whatever was typed, and such a rule must remain removable.
      const stored = action === 'reset' && who !== undefined ? await listRules(server) : []
      const rule = ruleOf({ ...settings, action }, stored)
      if (rule.verdict !== 'default' && who !== undefined) {
        const { ListedUsers } = await import('../actions/rules/listed-users.js')
        const users = new ListedUsers(server)
        const whyNot = await users.whyNot(who)
        if (whyNot !== undefined) throw wrong(whyNot)
        await users.warnIfUnknown(rule)
      }
      if (rule.verdict !== 'default' && !literal) warnIfLiteral(rule.filter)
      const { index } = await server.ask('/access', { ...rule, exact: true, by: operatorName(settings.as) })
      return print(`done: applies after log index ${index}`)
    }
    const rules = await listRules(server)
    if (json) printJson({ rules })
    else if (rules.length === 0) print('no ACL rules')
    else for (const rule of rules) print(ruleText(rule))
  },
})

function ruleOf(
  {
    action,
    may,
    filter,
    who: typed = 'everyone',
    literal = false,
  }: {
    action: string
    may: string | undefined
    filter: string | undefined
    who: string | undefined
    literal: boolean | undefined
  },
  stored: readonly AclRule[],
): AclRule {
  const verdict = Object.hasOwn(verdicts, action) ? verdicts[action] : undefined
  if (verdict === undefined)
    throw wrong(
      `unknown action ${JSON.stringify(action)}: expected list, settings, allow, deny, reset, export, apply`,
    )
  const kind = keywordOf(accessKinds, may)
  if (kind === undefined) throw wrong(`a rule requires an operation: ${accessKinds.join(', ')}`)
  if (filter === undefined)
    throw wrong(`a rule requires a ${kind === 'group' ? 'group name' : 'topic filter'}`)
  const isStored = stored.some((rule) => rule.who === typed && rule.may === kind && rule.filter === filter)
  const who = isStored ? typed : principalOf(typed, { may: kind, verdict })
  const whyNot = whyNoRule({ who, may: kind, filter }, literal || verdict === 'default')
  if (whyNot !== undefined) throw wrong(whyNot)
  return { who, may: kind, filter, verdict, ...(literal && { literal }) }
}

function principalOf(typed: string, purpose: Pick<AclRule, 'may' | 'verdict'>): string {
  try {
    return readPrincipal(typed, purpose)
  } catch (error) {
    throw wrong((error as Error).message)
  }
}

const wrong = (info: string): CliFailure => CliFailure.usage(info, "jwp access deny subscribe 'team/#'")
