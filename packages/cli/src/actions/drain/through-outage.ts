/** Repeats a drain's requests while a proxy or relaying server is too busy with the clients that the drain has moved. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { OperatorTarget } from '../../shared/access/ask-as-operator.js'
import { OutcomeUnknown } from '../../shared/access/unanswered.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'

const outageMs = 30_000
const retryEveryMs = 500

/** @throws the last failure if the outage lasts, and at once if a request may have taken effect */
export async function throughOutage<Answer>(
  { relayTo }: OperatorTarget,
  ask: () => Promise<Answer>,
): Promise<Answer> {
  const untilMs = performance.now() + outageMs
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      if (relayTo === undefined || !isRepeatable(error) || performance.now() >= untilMs) throw error
    }
    await sleep(retryEveryMs)
  }
}

const isRepeatable = (error: unknown): boolean =>
  error instanceof CliFailure &&
  error.exitCode === exitCodes.unreachable &&
  !(error instanceof OutcomeUnknown)
