/** When a session may end, or a message be lost or repeated (docs/build/mqtt.md, docs/reference/partitions.md). */
import type { LostSession, MqttClient } from '../processes/mqtt/mqtt-client.js'
import type { Published } from '../processes/mqtt/outbound.js'
import { topicShare } from './backlog-losses.js'
import { Checker } from './checker.js'
import type { Fork } from './forks.js'

export const overflowed = "the session's backlog had exceeded its quota"
const overflowedApart = 'a log with messages for the session overflowed during a partition'

/** An upper bound for what one simulated message takes in the history. */
const maxStoredBytes = 700
/** Within this time of receiving a message, a client has acknowledged it and the acknowledgement has been logged. */
const recordedWithinMs = 1_000
/** Within this time of leaving an abandoned branch, a server has logged its entries and its sessions' progress again. */
const mergedWithinMs = 2_000

/** The QoS at which this client gets a topic; 0 also if it does not. Simulated filters end in `#`. */
export const grantedQos = ({ plan }: MqttClient, topic: string): number =>
  Math.max(
    0,
    ...plan.subscriptions.map(({ filter, qos }) => (topic.startsWith(filter.slice(0, -1)) ? qos : 0)),
  )

/** All times here are those of the event queue. */
export abstract class MqttExcuses extends Checker {
  readonly #keptSides = new Map<MqttClient, boolean>()

  /**
   * A divergence of the log in this period, if one of these clients had connected to a server on its abandoned side.
   */
  protected forkOf(clients: readonly MqttClient[], fromMs: number, toMs: number): Fork | undefined {
    return this.run.forks.all.find(
      (fork) =>
        fork.toMs + recordedWithinMs >= this.elapsedAt(fromMs) &&
        (this.run.retention.loggedMs(fork.commonKey ?? '') ?? fork.fromMs) - recordedWithinMs <=
          this.elapsedAt(toMs) &&
        clients.some(({ connections }) =>
          connections.some(
            ({ server, atMs }) => fork.servers.has(server) && this.elapsedAt(atMs) <= fork.toMs,
          ),
        ),
    )
  }

  /**
   * Whether the merge must keep this client's delivery progress. The log has diverged only once and has not overflowed,
   * and until the merge was complete, the client used only one server, which has survived or restarted from its disk.
   */
  #hasKeptItsSide(client: MqttClient): boolean {
    if (!this.#keptSides.has(client)) this.#keptSides.set(client, this.#judgeSide(client))
    return this.#keptSides.get(client)!
  }

  #judgeSide({ connections, lostSessions }: MqttClient): boolean {
    const { forks, retention } = this.run
    const [fork, another] = forks.all
    if (fork === undefined || another !== undefined || fork.first === 1 || lostSessions.length > 0)
      return false
    if ([...fork.keys.keys()].some((key) => retention.hasOverflowed(key))) return false
    const fromMs = (retention.loggedMs(fork.commonKey ?? '') ?? fork.fromMs) - recordedWithinMs
    const toMs = fork.toMs + mergedWithinMs
    const used = connections
      .filter(
        ({ atMs, lastHeardMs = Infinity }) =>
          this.elapsedAt(atMs) <= toMs && this.elapsedAt(lastHeardMs) >= fromMs,
      )
      .map(({ server }) => server)
    const survivors = [...fork.servers].filter(({ isAlive }) => isAlive)
    const hasDisk = (host: string): boolean =>
      this.world.plan.servers.some(({ name, disk }) => name === host && disk === true)
    return used.every(
      ({ host, isAlive }) =>
        host === used[0]!.host &&
        (isAlive || (hasDisk(host) && survivors.some((each) => each.host === host))),
    )
  }

  /** Whether no fork excuses a repeat of this message: it was sent once, and its subscriber has kept its side. */
  protected survivesMerge(client: MqttClient, sender: MqttClient, message: Published): boolean {
    const { connection, acknowledgedOn } = message
    return acknowledgedOn === connection && sender.lostSessions.length === 0 && this.#hasKeptItsSide(client)
  }

  /** A divergence of the log on whose abandoned side a server may have acknowledged this message. */
  protected forkThatAcknowledged(sender: MqttClient, message: Published): Fork | undefined {
    const { atMs, acknowledgedOn, completedAtMs = Infinity } = message
    const server = sender.connections[acknowledgedOn ?? -1]?.server
    return this.run.forks.all.find(
      (fork) =>
        server !== undefined &&
        fork.servers.has(server) &&
        fork.toMs >= this.elapsedAt(atMs) &&
        fork.fromMs - recordedWithinMs <= this.elapsedAt(completedAtMs),
    )
  }

  /**
   * Why the client may have lost its session, if there is a valid reason: its quota overflowed, or the log diverged. A
   * session that begins while the log has diverged exists on only one side.
   */
  protected whySessionMayEnd(client: MqttClient, lost: LostSession): string | undefined {
    if (this.#mayOverflow(client, lost)) return overflowed
    const beganMs = client.lostSessions.findLast(({ atMs }) => atMs < lost.atMs)?.atMs
    const fork = this.forkOf([client], beganMs ?? client.connections[0]!.atMs, lost.atMs)
    return fork?.excuse ?? (this.#mayMissInMerge(client, lost) ? overflowedApart : undefined)
  }

  /** Whether the log overflowed on an abandoned side to which a client had published something for this session. */
  #mayMissInMerge(client: MqttClient, lost: LostSession): boolean {
    return this.world.mqttClients.some((sender) => {
      const topic = sender.plan.publishes?.topic
      const fork = topic !== undefined && grantedQos(client, topic) > 0 && this.forkOf([sender], 0, lost.atMs)
      return fork ? [...fork.keys.keys()].some((key) => this.run.retention.hasOverflowed(key)) : false
    })
  }

  /** By message: when the subscriber received it or, failing that, a later message from the same sender. */
  protected passedTimes({ inbound }: MqttClient, { outbound }: MqttClient): Map<Published, number> {
    const arrivals = new Map(inbound.arrived.toReversed().map(({ text, atMs }) => [text, atMs]))
    let passedMs = Infinity
    return new Map(
      outbound.all.toReversed().map((message) => {
        const atMs = arrivals.get(message.text) ?? 0
        if (atMs >= message.atMs) passedMs = atMs
        return [message, passedMs]
      }),
    )
  }

  /**
   * Whether the lost session may have exceeded its backlog quota, which applies per topic to the QoS 1 and 2 messages
   * queued for it.
   */
  #mayOverflow(client: MqttClient, lost: LostSession): boolean {
    const { backlogBytes, retentionBytes } = this.world.servers[0]!.options.limits
    const lastMs = client.inbound.arrived.findLast(({ atMs }) => atMs < lost.atMs)?.atMs ?? 0
    return this.world.mqttClients.some((sender) => {
      const waiting = [...this.passedTimes(client, sender)].filter(
        ([{ topic, atMs }, passedMs]) =>
          grantedQos(client, topic) > 0 && atMs < lost.atMs && passedMs > lastMs - recordedWithinMs,
      )
      return waiting.length * maxStoredBytes > Math.max(backlogBytes, retentionBytes * topicShare)
    })
  }
}
