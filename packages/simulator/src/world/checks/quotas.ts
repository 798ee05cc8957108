/**
 * Checks that a greedy user stays within the quotas and leaves capacity for others, that its abandoned sessions give
 * way to new ones, and that every server counts usage correctly.
 */
import type { mqtt, ServerEffectOf, ServerEvent } from '@jwp/server/core'
import { greedyUser, isReserveUsed } from '../processes/mqtt/greedy-client.js'
import type { MqttClient } from '../processes/mqtt/mqtt-client.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

const quotaExceeded = 0x97
/** The overhead per retained message, as documented for `--retained-bytes`. */
const overheadBytes = 256

export class Quotas extends Checker implements Observer {
  /** Refusals of the greedy user. */
  judged = 0
  /** The client ids of connections that their clients have closed, and of those that a server has ended. */
  readonly #abandoned = new Set<string | undefined>()
  readonly #cutOff = new Set<string | undefined>()
  /** The greedy user's sessions that were offline at a server when it refused a new one. */
  readonly #inTheWay = new Set<string>()

  serverReports(_server: ServerProcess, event: ServerEvent): void {
    if (event.event !== 'disconnect') return
    if (event.reason === 'connection-closed') this.#abandoned.add(event.clientId)
    else this.#cutOff.add(event.clientId)
  }

  /**
   * Judges a CONNECT that a quota refuses. A user must leave one session free for others per 15 that it holds, so it
   * may be refused only once it has reached that ratio.
   */
  serverRefuses(server: ServerProcess, { kind, code, clientId }: ServerEffectOf<'client-refused'>): void {
    if (kind !== 'login' || code !== 'no-room') return
    const visitor = this.world.greedyClients.find(({ visit }) => visit.name === clientId)
    if (visitor?.visit.user === greedyUser) {
      this.judged++
      for (const session of server.core.mqttSessions({ username: greedyUser, isOffline: true }).sessions)
        this.#inTheWay.add(session.clientId)
    } else if (visitor !== undefined)
      this.accuse('the heaviest user leaves a reserve', `${clientId} of ${visitor.visit.user} is refused`)
    if (!this.world.mqttClients.some(({ plan }) => plan.name === clientId)) return
    const { users, used, limit } = server.core
      .usage('anonymous')
      .find(({ name }) => name === 'mqtt-sessions')!
    const own = users[0]!.used
    if (own === 0 || own < 15 * (limit - used - 1))
      this.accuse('the heaviest user leaves a reserve', `${clientId} is refused a session`)
  }

  mqttReceives(client: MqttClient, packet: mqtt.ServerPacket): void {
    const reasons =
      packet.type === 'suback' ? packet.reasons : ['reason' in packet ? packet.reason : undefined]
    // `serverRefuses` has judged a CONNECT already.
    if (packet.type === 'connack') return
    if (!reasons.includes(quotaExceeded) || this.world.greedyClients.length === 0) return
    const server = client.connections.at(-1)!.server
    if ((packet.type === 'puback' || packet.type === 'pubrec') && isReserveUsed(server, 0)) return
    this.accuse('the heaviest user leaves a reserve', `${client.plan.name} is refused in ${packet.type}`)
  }

  judge(log: ShadowLog, hasOneHistory: boolean): void {
    const { greedyClients, plan } = this.world
    if (greedyClients.length === 0) return
    for (const { visit, accepted, refused, refusedBeyondReserve } of greedyClients) {
      this.judged += refused
      if (visit.user !== greedyUser && refused > refusedBeyondReserve)
        this.accuse('the heaviest user leaves a reserve', `${visit.name} of ${visit.user} is refused`)
      // Allow one connection to have twice the quota of retained bytes accepted. The total can rightly exceed the
      // quota, because other connections may have freed space meanwhile, and replacing a retained message needs no
      // extra space.
      if (
        accepted * (visit.retains.bytes + overheadBytes) > 2 * plan.limits!.retainedBytes! &&
        visit.retains.bytes > 50
      )
        this.accuse('quotas count what is in flight', `${visit.name} has retained ${accepted} messages`)
    }
    for (const server of this.world.alive()) this.#judgeCounts(server, hasOneHistory ? log : undefined)
    for (const server of hasOneHistory ? this.world.alive() : []) this.#judgeAbandoned(server)
  }

  /** A session that was offline at a refusal must have been on its way out already. */
  #judgeAbandoned({ core, id }: ServerProcess): void {
    for (const { clientId } of core.mqttSessions({ username: greedyUser }).sessions)
      if (this.#inTheWay.has(clientId) && this.#abandoned.has(clientId) && !this.#cutOff.has(clientId))
        this.accuse('abandoned sessions give way', `${id} keeps ${clientId}, and a new session was refused`)
  }

  #judgeCounts({ core, id }: ServerProcess, log: ShadowLog | undefined): void {
    const used = new Map(core.usage(greedyUser).map(({ name, users }) => [name, users[0]!.used]))
    const { sessions } = core.mqttSessions({ username: greedyUser })
    const expected = new Map([
      ['mqtt-sessions', sessions.length],
      ['mqtt-session-memory', sessions.reduce((sum, { bytes }) => sum + bytes, 0)],
      ['connection-memory', 0],
      ['mqtt-queues', 0],
    ])
    if (log !== undefined) expected.set('retained-bytes', retainedBytesIn(log))
    for (const [name, amount] of expected)
      if (used.get(name) !== amount)
        this.accuse('quotas add up', `${id} counts ${used.get(name)} of ${name}, not ${amount}`)
  }
}

function retainedBytesIn({ entries }: ShadowLog): number {
  const kept = new Map<string, { readonly bytes: number; readonly timestamp: number }>()
  for (const { kind, topic = '', retain, body, timestamp } of entries) {
    if (retain === 'keep' && topic.startsWith(greedyUser))
      kept.set(topic, { bytes: topic.length + body.length + overheadBytes, timestamp })
    else if (retain === 'clear') kept.delete(topic)
    else if (kind === 'retained') {
      const cleared = jsonOf(body) as { topic: string; timestamp: number }
      if ((kept.get(cleared.topic)?.timestamp ?? Infinity) <= cleared.timestamp) kept.delete(cleared.topic)
    }
  }
  return [...kept.values()].reduce((sum, { bytes }) => sum + bytes, 0)
}
