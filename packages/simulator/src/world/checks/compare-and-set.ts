/**
 * Checks that compare-and-set publishes are linearizable. Each is logged between its call and its response, so the log
 * gives the order to check. An attempt must succeed exactly if the value that it expects is that of the last successful
 * attempt, and its client must be told the true outcome.
 */
import { counterTopic } from '../processes/counter-client.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

const promise = 'compare-and-set is linearizable'

export class CompareAndSet extends Checker {
  readonly judged = { set: 0, conflict: 0 }

  judge({ entries }: ShadowLog): void {
    const open = new Map(
      this.world.counters.flatMap(({ increments }) => increments.map((each) => [each.text, each])),
    )
    if (open.size === 0 || this.run.precondition.promise() !== 'holds') return
    let last = { value: 0, timestamp: 0 }
    for (const { isActivity, topic, body, timestamp } of entries) {
      if (!isActivity || (topic !== counterTopic && topic?.startsWith('$session/$') !== true)) continue
      const { text } = (jsonOf(body) as { activity: { text: string } }).activity
      const increment = open.get(text)
      if (increment === undefined) continue
      open.delete(text)
      const { value, after, outcome } = increment
      const logged = topic === counterTopic ? 'set' : 'conflict'
      this.judged[logged]++
      if ((logged === 'set') !== (after === last.timestamp && value === last.value + 1))
        this.accuse(promise, `"${text}" for ${value} is logged as ${logged} after ${last.value}`)
      if ((outcome === 'set' || outcome === 'conflict') && outcome !== logged)
        this.accuse(promise, `"${text}" is logged as ${logged}, and was answered with ${outcome}`)
      if (logged === 'set') last = { value, timestamp }
    }
    for (const { text, outcome } of open.values())
      if (outcome === 'set' || outcome === 'conflict')
        this.accuse(promise, `"${text}" was answered with ${outcome}, and is not in the log`)
  }
}
