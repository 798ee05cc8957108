/**
 * Checks the connect and disconnect events on `$sys/clients`, despite crashes and merges. Every MQTT connection in the
 * log must have an event, events may repeat only across a change of root, and each client's last event must match its
 * true state.
 */
import { isOnline, recipientOf } from '@jwp/protocol'
import { clientsTopic } from '@jwp/protocol/internal'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

interface LoggedEvent {
  readonly event: 'connected' | 'disconnected'
  readonly id: string
  readonly clientId?: string
  readonly username: string
  readonly protocol: string
  readonly online: boolean
  /** Whether the event was logged by a different root than the one that published it. */
  readonly isLate: boolean
}

interface Connect {
  readonly does: string
  readonly key: string
  readonly stamp: number
  readonly clientId: string
}

export class ConnectionEvents extends Checker {
  judge({ entries }: ShadowLog): void {
    if (this.world.plan.isWatched !== true) return
    const opened = entries.findIndex(
      ({ kind, body }) => kind === 'access' && (jsonOf(body) as { filter: string }).filter === clientsTopic,
    )
    // The ACL rule that enables the events may have been lost in a crash.
    if (opened === -1) return
    const events = entries.flatMap(({ topic, body, publisher, epoch }): LoggedEvent[] =>
      topic === clientsTopic
        ? [{ ...(jsonOf(body) as { activity: LoggedEvent }).activity, isLate: !epoch.endsWith(publisher) }]
        : [],
    )
    this.#judgeConnects(entries, opened, events)
    this.#judgeRepeats(events)
    this.#judgeLast(events)
  }

  #judgeConnects(entries: ShadowLog['entries'], opened: number, events: readonly LoggedEvent[]): void {
    const guarantee = 'every MQTT connection has its event'
    const stamps = new Map<string, number>()
    const connects = new Map<string, number>()
    for (const [k, { kind, body }] of entries.entries())
      for (const { does, key, stamp, clientId } of kind === 'session' ? (jsonOf(body) as Connect[]) : []) {
        if (does !== 'connect' || stamp <= (stamps.get(key) ?? 0)) continue
        stamps.set(key, stamp)
        if (k > opened) connects.set(clientId, (connects.get(clientId) ?? 0) + 1)
      }
    for (const [clientId, count] of connects) {
      const own = events.filter((each) => each.clientId === clientId && each.event === 'connected')
      const { size } = new Set(own.map(({ id }) => id))
      this.run.coverage.of(guarantee, 'connections').check(count)
      if (size < count)
        this.accuse(guarantee, `${clientId} has connected ${count} times, and has ${size} events`)
    }
  }

  #judgeRepeats(events: readonly LoggedEvent[]): void {
    const guarantee = 'a connection event is published once'
    const counter = this.run.coverage.of(guarantee, 'events')
    const seen = new Set<string>()
    for (const { id, isLate } of events) {
      if (!counter.checksUnless(isLate ? 'a former root had it in its queue' : undefined)) continue
      if (seen.has(id)) this.accuse(guarantee, `the log has ${id} twice`)
      seen.add(id)
    }
  }

  #judgeLast(events: readonly LoggedEvent[]): void {
    const guarantee = 'the last event about a client gives its state'
    const { core } = this.world.alive()[0]!
    const users = new Map(core.inspect().presence().users)
    const last = new Map(events.map((each) => [`${each.protocol} ${each.username}/${each.clientId}`, each]))
    for (const [name, { protocol, username, clientId, online }] of last) {
      const row = users.get(recipientOf(username, clientId))
      const isConnected =
        protocol === 'mqtt'
          ? core.mqttSessions({ username, clientId }).sessions.some(({ server }) => server !== undefined)
          : row !== undefined && isOnline(row)
      this.run.coverage.of(guarantee, 'clients').check()
      if (online !== isConnected) this.accuse(guarantee, `${name} is ${isConnected ? 'online' : 'offline'}`)
    }
  }
}
