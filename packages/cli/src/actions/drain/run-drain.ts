/** `jwp drain`: asks a server to move its clients and children away, and waits until it has. */
import { setTimeout as sleep } from 'node:timers/promises'
import { visibleText } from '@jwp/protocol'
import type { DrainAnswer } from '@jwp/server/internal'
import { askAsOperator, type OperatorTarget } from '../../shared/access/ask-as-operator.js'
import { operatorAnswer } from '../../shared/access/operator-answer.js'
import { ResponseTimeout } from '../../shared/access/unanswered.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { openLiveRegion } from '../../shared/terminal/live-region.js'
import { counted } from '../../shared/terminal/readable-numbers.js'
import { findServer, type NamedServer } from '../../shared/access/find-server.js'
import { print, printJson } from '../../shared/terminal/print.js'
import { onlyCopyAt } from './only-copy.js'
import { throughOutage } from './through-outage.js'

export interface DrainSettings extends NamedServer {
  readonly exit: boolean
  readonly force: boolean
  readonly undo: boolean
  readonly withinMs: number
  readonly json: boolean
}

const lookEveryMs = 200
/** Timeout for a graceful shutdown, which normally takes a few seconds at most. */
const endsWithinMs = 15_000

/** @throws CliFailure if the server cannot be drained, or not in time */
export async function runDrain(settings: DrainSettings): Promise<void> {
  if (settings.exit && settings.undo)
    throw CliFailure.usage('--exit and --undo cannot be used together', 'jwp drain --help')
  const target = await findServer(settings)
  const wish = settings.undo ? 'undo' : 'drain'
  const begun = await ask(target, { wish })
  if (settings.undo)
    return settings.json
      ? printJson(begun)
      : print(`${visibleText(begun.server)} accepts clients and children again`)
  const { server } = await untilDrained(target, begun, settings)
  const only = await onlyCopyAt(target, server, settings)
  if (!settings.json)
    print(visibleText(`${server} is drained${settings.exit || only !== undefined ? '' : ': safe to stop'}`))
  if (only !== undefined) {
    const risk = visibleText(
      `${server} has the only copy of pending messages on ${only}. They are lost if it is away for longer than --history-wait, or has no --data`,
    )
    if (settings.exit && !settings.force)
      throw CliFailure.failed(risk, 'repeat this once they are delivered, or add --force to stop it now')
    process.stderr.write(`warning: ${risk}\n`)
  }
  if (!settings.exit) return
  await ask(
    target,
    { wish: 'leave', afterDrain: true },
    'the server keeps running; check jwp tree, then repeat this command or cancel with --undo',
  )
  await untilGone(target, server)
  if (settings.json) printJson({ server, isStopped: true })
  else print(`${visibleText(server)} has stopped`)
}

async function untilDrained(
  target: OperatorTarget,
  begun: DrainAnswer,
  settings: DrainSettings,
): Promise<DrainAnswer> {
  const untilMs = performance.now() + settings.withinMs
  const region = await openLiveRegion(process.stdout)
  let now = begun
  let lastPrinted = ''
  for (;;) {
    if (settings.json) {
      const line = JSON.stringify(now)
      if (line !== lastPrinted) printJson(now)
      lastPrinted = line
    } else region.show([visibleText(`${now.server}: ${describeProgress(now)}`)])
    if (now.isDone || performance.now() >= untilMs) break
    await sleep(lookEveryMs)
    now = await ask(target, undefined)
  }
  region.end('clear')
  if (!now.isDone)
    throw CliFailure.failed(
      `${now.server} is not drained yet: ${describeProgress(now)}`,
      `draining continues; check with jwp drain ${settings.server ?? now.server}, or cancel with --undo`,
    )
  return now
}

/** Describes what remains on the server, and what the drain is waiting for. */
function describeProgress({ clients, children, isRoot, waitsFor }: DrainAnswer): string {
  const left = [
    ...(clients > 0 ? [counted(clients, 'client')] : []),
    ...(children > 0 ? [counted(children, 'child', 'children')] : []),
  ]
  const what =
    left.length > 0 ? `${left.join(' and ')} left` : isRoot ? 'still the root' : 'no clients or children left'
  return waitsFor === undefined ? what : `${what} (${waitsFor})`
}

async function ask(
  target: OperatorTarget,
  value: object | undefined,
  advice = 'jwp tree',
): Promise<DrainAnswer> {
  const answer = await throughOutage(target, () => askAsOperator(target, '/drain', value))
  return operatorAnswer(answer, 'jwp drain', advice) as unknown as DrainAnswer
}

async function untilGone(target: OperatorTarget, server: string): Promise<void> {
  const untilMs = performance.now() + endsWithinMs
  for (;;) {
    const isThere = await askAsOperator(target, '/drain', undefined).then(
      // A relaying server answers 404 or 502 for one that has gone.
      ({ code }) => code !== 404 && code !== 502,
      ({ cause }: Error) => cause instanceof ResponseTimeout,
    )
    if (!isThere) return
    if (performance.now() >= untilMs)
      throw CliFailure.failed(
        `${server} was asked to stop but is still running`,
        'check its log for what delays the shutdown',
      )
    await sleep(lookEveryMs)
  }
}
