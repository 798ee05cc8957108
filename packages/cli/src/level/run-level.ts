/** `jwp level`: tells at which level the network is, or raises it. */
import { visibleLines } from '@jwp/protocol'
import type { LevelAnswer } from '@jwp/server'
import { askAsOperator, operatorPlace, type AskedPlace } from '../access/ask-as-operator.js'
import { operatorAnswer } from '../access/operator-answer.js'
import { operatorName } from '../access/operator-name.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

export interface LevelRequest extends AskedPlace {
  /** To be raised to; undefined: it is only asked for. */
  readonly level: string | undefined
  /** Undefined: the name of whoever runs this. */
  readonly as: string | undefined
  readonly json: boolean
}

/** @throws CliFailure */
export async function runLevel(asked: LevelRequest): Promise<void> {
  const change =
    asked.level === undefined ? undefined : { level: levelFrom(asked.level), by: operatorName(asked.as) }
  const place = operatorPlace(asked, 'jwp level -rh <host> -rp <port>')
  const said = await askAsOperator(place, '/level', change)
  const answer = operatorAnswer(said, 'jwp level', 'jwp level')
  if (asked.json) process.stdout.write(`${JSON.stringify(answer)}\n`)
  else if (change === undefined)
    process.stdout.write(visibleLines(`${wordsOf(answer as unknown as LevelAnswer)}\n`))
  else
    process.stdout.write(
      `done: feature level ${change.level} applies after log index ${String(answer['index'])}\n`,
    )
}

function levelFrom(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw new CliFailure(`${JSON.stringify(text)} is not a feature level`, {
    advice: 'jwp level, to see which level the servers support',
    exitCode: exitCodes.usage,
  })
}

function wordsOf({ level, speaks, behind, newest }: LevelAnswer): string {
  const lines = [`The cluster is at feature level ${level}.`]
  if (speaks < newest)
    lines.push(`Servers without support for level ${newest}: ${behind.join(', ')}. Upgrade JWP on them.`)
  if (speaks > level)
    lines.push(
      `All servers support level ${speaks}. Run "jwp level ${speaks}" to enable it; older versions can then no longer join.`,
    )
  return lines.join('\n')
}
