/** `jwp access`: asks one server for the rules, or to change one. */
import { accessKinds, visibleLines, whyNobody, whyNoRuleFilter } from '@jwp/protocol'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { askAsOperator, operatorPlace, type AskedPlace } from './ask-as-operator.js'
import { operatorAnswer } from './operator-answer.js'
import { operatorName } from './operator-name.js'

export interface AccessRequest extends AskedPlace {
  readonly action: string
  readonly may: string | undefined
  readonly filter: string | undefined
  readonly who: string
  /** Undefined: the name of whoever runs this. */
  readonly as: string | undefined
  readonly json: boolean
}

interface Rule {
  readonly who: string
  readonly may: string
  readonly filter: string
  readonly verdict: string
}

const verdicts: Readonly<Record<string, string>> = { allow: 'allow', deny: 'deny', reset: 'default' }

/** @throws CliFailure */
export async function runAccess(asked: AccessRequest): Promise<void> {
  const change = asked.action === 'list' ? undefined : changeOf(asked)
  const place = operatorPlace(asked, 'jwp access list -rh <host> -rp <port>')
  const answer = operatorAnswer(
    await askAsOperator(place, '/access', change),
    'jwp access',
    'jwp access list',
  )
  if (change !== undefined) {
    process.stdout.write(`done: applies after log index ${String(answer['index'])}\n`)
    return
  }
  const rules = answer['rules'] as readonly Rule[]
  if (asked.json) process.stdout.write(`${JSON.stringify({ rules })}\n`)
  else if (rules.length === 0) process.stdout.write('no ACL rules\n')
  else
    for (const { verdict, may, filter, who } of rules)
      process.stdout.write(visibleLines(`${verdict} ${may} ${filter} --who ${who}\n`))
}

function changeOf({ action, may, filter, who, as }: AccessRequest): Rule & { readonly by: string } {
  const verdict = Object.hasOwn(verdicts, action) ? verdicts[action] : undefined
  if (verdict === undefined)
    throw wrong(`unknown action ${JSON.stringify(action)}: expected list, allow, deny, reset`)
  if (may === undefined || !accessKinds.some((kind) => kind === may))
    throw wrong(`a rule requires an operation: ${accessKinds.join(', ')}`)
  if (filter === undefined) throw wrong('a rule requires a topic filter')
  const whyNot = whyNoRuleFilter(filter) ?? whyNobody(who)
  if (whyNot !== undefined) throw wrong(whyNot)
  return { who, may, filter, verdict, by: operatorName(as) }
}

const wrong = (info: string): CliFailure =>
  new CliFailure(info, { advice: "jwp access deny subscribe 'team/#'", exitCode: exitCodes.usage })
