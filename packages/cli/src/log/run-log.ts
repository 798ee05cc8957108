/** `jwp log`: entries of a server's log as lines, or what operators have changed. */
import { setTimeout as sleep } from 'node:timers/promises'
import { visibleJson, visibleLines } from '@jwp/protocol'
import { askAsOperator, operatorPlace, type AskedPlace } from '../access/ask-as-operator.js'
import { operatorAnswer } from '../access/operator-answer.js'
import { endRequests } from '../run/end-request.js'

export interface LogRequest extends AskedPlace {
  readonly admin: boolean
  /** Undefined: the last ones. */
  readonly from: number | undefined
  readonly follow: boolean
  readonly json: boolean
}

interface Entry {
  readonly place: number
  readonly time: string
  readonly says: string
  readonly kind?: string
  readonly publisher?: string
  readonly topic?: string
  readonly by?: string
}

interface Stretch {
  readonly applied: number
  readonly next: number
  readonly entries: readonly Entry[]
}

const usualCount = 100
const followEveryMs = 250

/** @throws CliFailure */
export async function runLog(asked: LogRequest): Promise<void> {
  const place = operatorPlace(asked, 'jwp log -rh <host> -rp <port>')
  const ask = async <Answer>(path: string): Promise<Answer> =>
    operatorAnswer(await askAsOperator(place, path, undefined), 'jwp log', 'jwp log') as unknown as Answer
  const print = (entries: readonly Entry[]): void => {
    for (const entry of entries)
      process.stdout.write(`${asked.json ? visibleJson(JSON.stringify(entry)) : lineOf(entry)}\n`)
  }
  if (asked.admin) {
    const { changes } = await ask<{ readonly changes: readonly Entry[] }>('/log?admin')
    print(changes)
    if (changes.length === 0 && !asked.json) process.stdout.write('the audit log is empty\n')
    return
  }
  const ending = new AbortController()
  const requests = endRequests(() => ending.abort())
  let from = asked.from
  if (from === undefined) {
    const { applied } = await ask<Stretch>(`/log?from=${Number.MAX_SAFE_INTEGER}`)
    from = Math.max(0, applied - usualCount + 1)
  }
  while (!ending.signal.aborted) {
    const stretch: Stretch = await ask(`/log?from=${from}`)
    print(stretch.entries)
    from = stretch.next
    if (from <= stretch.applied) continue
    if (!asked.follow) break
    await sleep(followEveryMs, undefined, { signal: ending.signal }).catch(() => undefined)
  }
  requests.ignore()
}

function lineOf({ place, time, kind, publisher, topic, by, says }: Entry): string {
  const about = topic === undefined ? '' : ` to ${topic}`
  const who =
    by === undefined ? `${kind}${about} by ${publisher === '' ? 'the root' : publisher}` : by || 'somebody'
  return visibleLines(`${place} ${time} ${who}${says === '' ? '' : `: ${says}`}`)
}
