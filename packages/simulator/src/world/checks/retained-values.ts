/**
 * Checks that reads, compare-and-set writes and removal notices of a retained message agree with the log, including on
 * when it expired.
 */
import { unixMsOfTimestamp, type Timestamp } from '@jwp/protocol'
import { parseCursor } from '@jwp/protocol/internal'
import type { LeaseClient, LeaseWrite } from '../processes/lease-client.js'
import { Checker, isOneHistory } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

const promises = {
  conditions: 'a condition sees a value until it expires',
  reads: 'a read sees every acknowledged write',
  watchers: 'a watcher hears of the removal of a value',
}

interface Value extends LeaseWrite {
  readonly timestamp: Timestamp
  /** Whether the root has logged this value's expiry. */
  isCleared: boolean
}

const isGoneAt = ({ timestamp, expirySeconds, isCleared }: Value, now: Timestamp): boolean =>
  isCleared || unixMsOfTimestamp(now) >= unixMsOfTimestamp(timestamp) + 1_000 * expirySeconds

export class RetainedValues extends Checker {
  judge(log: ShadowLog): void {
    const { leaseClients } = this.world
    const excuse = this.#isStrict || isOneHistory(this.run) ? undefined : 'the log has diverged'
    for (const topic of new Set(leaseClients.map((client) => client.topic))) {
      const clients = leaseClients.filter((client) => client.topic === topic)
      const values = this.#valuesOf(topic, clients, log)
      for (const client of clients) {
        if (this.run.coverage.of(promises.reads, 'reads').checksUnless(excuse, client.reads.length))
          this.#checkReads(client, values, log.entries.at(-1)?.timestamp ?? 0)
        if (this.run.coverage.of(promises.watchers, 'watchers').checksUnless(excuse))
          this.#checkWatcher(client, values)
      }
    }
  }

  /** The cluster is strict, and has never lost all its members. */
  get #isStrict(): boolean {
    return this.world.plan.minInSync !== undefined && this.run.precondition.promise() === 'holds'
  }

  /** The values that the topic has retained, in log order. */
  #valuesOf(topic: string, clients: readonly LeaseClient[], { entries }: ShadowLog): Value[] {
    const writes = new Map(clients.flatMap((client) => client.writes.map((write) => [write.text, write])))
    const values: Value[] = []
    for (const { kind, topic: logged, body, timestamp } of entries) {
      const last = values.at(-1)
      if (kind === 'retained' && last !== undefined) {
        const change = jsonOf(body.subarray(0, body.indexOf(0x0a))) as { topic: string; timestamp: Timestamp }
        last.isCleared ||= change.topic === topic && change.timestamp === last.timestamp
      }
      if (logged !== topic && logged?.startsWith('$session/$') !== true) continue
      const write = writes.get((jsonOf(body) as { activity: { text: string } }).activity.text)
      if (write === undefined) continue
      const current = last === undefined || isGoneAt(last, timestamp) ? 0 : last.timestamp
      if (this.#isStrict) this.#checkCondition(write, current, logged === topic)
      if (logged === topic) values.push({ ...write, timestamp, isCleared: false })
    }
    return values
  }

  #checkCondition({ text, after, current: told }: LeaseWrite, current: Timestamp, hasPassed: boolean): void {
    this.run.coverage.of(promises.conditions, 'conditions').check()
    if (hasPassed !== (after === current))
      this.accuse(
        promises.conditions,
        `"${text}" for ${after} has ${hasPassed ? 'passed' : 'failed'} at ${current}`,
      )
    if (typeof told === 'string' && parseCursor(told)!.timestamp < current)
      this.accuse(promises.conditions, `the conflict of "${text}" names an outdated cursor`)
  }

  #checkReads({ name, reads }: LeaseClient, values: readonly Value[], end: Timestamp): void {
    for (const { startedMs, text } of reads) {
      const oldest = values.findLastIndex(({ acknowledgedMs }) => acknowledgedMs <= startedMs)
      const explains = (value: Value, k: number): boolean =>
        k >= oldest &&
        (text === null ? isGoneAt(value, values[k + 1]?.timestamp ?? end) : value.text === text)
      if (text === undefined) this.accuse(promises.reads, `a read of ${name} has failed`)
      else if (!(text === null && oldest === -1) && !values.some(explains))
        this.accuse(
          promises.reads,
          `${name} has read ${text} after "${values[oldest]?.text}" was acknowledged`,
        )
    }
  }

  #checkWatcher({ name, watched }: LeaseClient, values: readonly Value[]): void {
    for (const { removed, timestamp } of watched)
      if (removed !== undefined && !values.some((value) => value.timestamp >= timestamp && value.isCleared))
        this.accuse(
          promises.watchers,
          `${name} was told of the removal of ${timestamp}, which is not in the log`,
        )
    const seen = watched.at(-1)
    const last = values.at(-1)
    if (last?.isCleared === true && seen !== undefined && seen.removed === undefined)
      this.accuse(promises.watchers, `${name} still has a value after "${last.text}" has expired`)
  }
}
