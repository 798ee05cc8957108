/**
 * Checks that a will is published once if its connection ends without DISCONNECT, and before anything that the client
 * publishes afterwards. A client that its server sends away gets no will if it returns within the grace period.
 *
 * A subscriber may get the will of a live connection only after a partition longer than three grace periods, and only
 * if one of the two clients was on the side that loses the merge. If a single server was cut off from several others,
 * one of the two must have been at that server.
 *
 * A CONNECT that was sent and abandoned while its server was paused must not reach the log, where it would cause a
 * session takeover.
 */
import type { mqtt, ServerEvent } from '@jwp/server/core'
import { partitionOf, partitionsOf } from '../faults/partitions.js'
import type { Observer } from '../observers.js'
import type { MqttClient, MqttConnection } from '../processes/mqtt/mqtt-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import { outnumberedGraces, silentGraces } from '../simulated-timing.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { countsOf } from './mqtt-delivery.js'
import { grantedQos } from './mqtt-excuses.js'
import { MqttReturns } from './mqtt-returns.js'

/** A CONNECT is replicated to every server within this time. */
const loggedWithinMs = 1_000
/** A server learns of a closed socket within this time. */
const closedWithinMs = 250

const hasDistinctWills = ({ plan }: Pick<MqttClient, 'plan'>): boolean =>
  plan.willDelaySeconds !== undefined && plan.willText === undefined

export class MqttWills extends Checker implements Observer {
  /** How many wills were checked for being delivered (`due`), and for not being delivered (`forbidden`). */
  readonly judged = { due: 0, forbidden: 0 }
  /** When each server last lost its parent or truncated its log. */
  readonly #cutOffMs = new Map<ServerProcess, number>()
  /** When each strict server last stopped serving, which closes its connections. */
  readonly #stalledMs = new Map<ServerProcess, number>()

  /** The time of each server's last turn, used to detect pauses. */
  readonly #turnMs = new Map<ServerProcess, number>()
  readonly #pauses: { readonly server: ServerProcess; readonly fromMs: number; readonly toMs: number }[] = []

  readonly #returns = new MqttReturns()

  serverSendsMqtt(server: ServerProcess, packets: readonly mqtt.ServerPacket[]): void {
    this.#returns.serverSends(server, packets, this.world.queue.nowMs)
  }

  mqttReceives(client: MqttClient, packet: mqtt.ServerPacket): void {
    this.#returns.clientReceives(client, packet, this.world.queue.nowMs)
  }

  serverTurnEnded(server: ServerProcess): void {
    const toMs = this.world.queue.nowMs
    const fromMs = this.#turnMs.get(server) ?? toMs
    if (toMs - fromMs > 3 * server.options.timing.silenceLimitMs) this.#pauses.push({ server, fromMs, toMs })
    this.#turnMs.set(server, toMs)
  }

  serverReports(server: ServerProcess, { event }: ServerEvent): void {
    if (event === 'not-committing') this.#stalledMs.set(server, this.world.queue.nowMs)
    if (event === 'orphaned' || event === 'entries-cut') this.#cutOffMs.set(server, this.world.queue.nowMs)
  }

  judge(log: ShadowLog): void {
    const { mqttClients, plan, servers } = this.world
    if (mqttClients.length === 0) return
    for (const client of mqttClients) this.#judgeAbandoned(client, log)
    const partitions = partitionsOf(plan.faults, new Set(servers.map(({ host }) => host)))
    const outlastsGrace = partitions.some(
      ({ fromMs, toMs }) => toMs - fromMs > silentGraces * servers[0]!.options.timing.willGraceMs,
    )
    const lone = this.#outnumbered()
    const partitionExcuse = ({ server }: MqttConnection, sinceMs: number): string | undefined =>
      outlastsGrace &&
      (lone ?? server.host) === server.host &&
      (!server.isAlive || (this.#cutOffMs.get(server) ?? 0) >= sinceMs)
        ? 'a partition outlasted three will graces'
        : undefined
    const forbidden = this.run.coverage.of('no will is published without cause', 'wills')
    // Its excused cases are the false wills that subscribers really got.
    const received = this.run.coverage.of('a will that arrives is true', 'received wills')
    for (const owner of mqttClients.filter(hasDistinctWills))
      for (const reader of mqttClients) {
        this.#judgeDue(owner, reader)
        this.#judgeReturns(owner, reader)
        for (const connection of owner.connections) {
          const { endedBy = 'cluster', will, server, atMs, isAccepted } = connection
          const seen = reader.inbound.arrived.filter(({ text }) => text === will)
          const isLiving = endedBy === 'cluster' && isAccepted
          if (!isLiving && endedBy !== 'disconnect') {
            received.check(seen.length)
            continue
          }
          const excuse =
            (isLiving
              ? partitionExcuse(connection, atMs)
              : this.#disconnectExcuse(connection, partitions.length > 0)) ??
            this.run.forks.all.find(({ first, toMs }) => first === 1 && toMs >= this.elapsedAt(atMs))?.excuse
          if (forbidden.checksUnless(excuse)) this.judged.forbidden++
          const unexcused = seen.filter((each) =>
            received.checksUnless(excuse ?? partitionExcuse(reader.connections[each.connection]!, atMs)),
          )
          if (unexcused.length > 0)
            this.accuse(
              isLiving ? 'no will of a living client' : 'no will after DISCONNECT',
              `${reader.plan.name} got the ${will}, connected at ${server.id}`,
            )
        }
      }
  }

  /** DISCONNECT can die with its server, or be overtaken by the next CONNECT or by the server's own close. */
  #disconnectExcuse(connection: MqttConnection, hasPartition: boolean): string | undefined {
    const { server, atMs, endedInPartition = false } = connection
    if (endedInPartition) return 'a partition kept the DISCONNECT from its server'
    if (!server.isAlive) return 'the DISCONNECT may have died with its server'
    if ((this.#stalledMs.get(server) ?? 0) >= atMs)
      return 'the server that got the DISCONNECT stopped committing'
    if (hasPartition || this.#cutOffMs.size > 0) return 'a server was cut off in a run with a DISCONNECT'
    return undefined
  }

  /** Checks that an abandoned CONNECT is not logged. Its unique will text identifies it in the log. */
  #judgeAbandoned({ plan, connections }: MqttClient, { entries }: ShadowLog): void {
    const guarantee = 'a CONNECT that was abandoned during a pause has no effect'
    if (!hasDistinctWills({ plan })) return
    for (const { server, will, atMs, gaveUpMs = Infinity } of connections) {
      const wasPaused = this.#pauses.some(
        (pause) => pause.server === server && pause.fromMs <= atMs && gaveUpMs + closedWithinMs < pause.toMs,
      )
      if (!wasPaused) continue
      const isCut = this.world.plan.faults.some(
        (fault) =>
          fault.kind === 'partition' &&
          fault.atMs <= this.elapsedAt(gaveUpMs) + closedWithinMs &&
          this.elapsedAt(atMs) <= fault.atMs + fault.forMs,
      )
      const excuse = isCut ? 'a partition may have delayed the end of its socket' : undefined
      if (!this.run.coverage.of(guarantee, 'connections').checksUnless(excuse)) continue
      const name = new RegExp(`${will}\\b`)
      if (
        entries.some(
          ({ kind, body }) => kind === 'session' && name.test(this.world.platform.decodeUtf8(body)),
        )
      )
        this.accuse(guarantee, `${server.id} logged the connection with the ${will}`)
    }
  }

  /**
   * If the simulation's only partition isolates a single server from several others that have MQTT clients, and no
   * server dies, returns the isolated server's host.
   */
  #outnumbered(): string | undefined {
    const { mqttClients, plan, servers, queue, elapsedMs } = this.world
    const hosts = new Set(servers.map(({ host }) => host))
    const [cut, ...more] = plan.faults.filter((fault) => partitionOf(fault, hosts) !== undefined)
    if (cut?.kind !== 'partition' || more.length > 0 || servers.some(({ isAlive }) => !isAlive))
      return undefined
    const [lone, ...along] = cut.side.filter((host) => hosts.has(host))
    if (along.length > 0 || cut.against !== undefined) return undefined
    if (cut.forMs >= outnumberedGraces * servers[0]!.options.timing.willGraceMs) return undefined
    const knownMs = queue.nowMs - elapsedMs + cut.atMs - loggedWithinMs
    const homes = mqttClients
      .flatMap(({ connections }) => connections)
      .filter(
        ({ isAccepted, atMs, endedBy = 'cluster' }) => isAccepted && atMs < knownMs && endedBy === 'cluster',
      )
      .map(({ server }) => server.host)
    return new Set(homes.filter((host) => host !== lone)).size > 1 ? lone : undefined
  }

  #judgeReturns(owner: MqttClient, reader: MqttClient): void {
    const guarantee = 'no will of a client that is sent away and returns'
    // With a new id and a new will, nothing shows that it is the same client.
    if (owner.plan.changesId === true) return
    for (const connection of owner.connections) {
      if (!this.#returns.isInTime(owner, connection)) continue
      if (!this.run.coverage.of(guarantee, 'wills').checksUnless(this.#returnExcuse(owner, connection)))
        continue
      if (reader.inbound.arrived.some(({ text }) => text === connection.will))
        this.accuse(guarantee, `${reader.plan.name} got the ${connection.will}`)
    }
  }

  /** The next server may not learn in time why the connection has ended. */
  #returnExcuse(owner: MqttClient, connection: MqttConnection): string | undefined {
    const { server, atMs } = connection
    const returnedMs = this.#returns.returnedMs(owner, connection)
    const fork = this.run.forks.during(this.elapsedAt(atMs), this.elapsedAt(returnedMs) + loggedWithinMs)
    if (fork !== undefined) return fork.excuse
    if (!server.isAlive && server.stop === undefined) return 'the end may have died with its server'
    const isOnlyHarm = this.world.plan.faults.length === 1
    return !isOnlyHarm && this.#mayHoldUpLog() ? 'a fault may have delayed the end in the log' : undefined
  }

  /** Whether the plan has a fault that can keep a live server's entries from the log for a while. */
  #mayHoldUpLog(): boolean {
    return this.world.plan.faults.some(({ kind }) => !['drain', 'leave', 'restart', 'mqtt'].includes(kind))
  }

  /** Whether the client's next connection may have withdrawn this will. */
  #mayBeWithdrawn(owner: MqttClient, connection: MqttConnection): boolean {
    if (owner.plan.changesId === true) return false
    if (this.#returns.mayBeInTime(owner, connection, this.#mayHoldUpLog())) return true
    // In strict mode, a lost server that is silent is taken to have sent its clients away.
    const { minInSync, faults } = this.world.plan
    const maySilence = faults.some(
      ({ kind }) => !['crash', 'drain', 'leave', 'restart', 'mqtt'].includes(kind),
    )
    return minInSync !== undefined && maySilence && this.#returns.returnedMs(owner, connection) < Infinity
  }

  #judgeDue(owner: MqttClient, reader: MqttClient): void {
    const { name } = reader.plan
    const qos = grantedQos(reader, `wills/${owner.plan.name}`)
    if (qos === 0) return
    const counts = countsOf(reader.inbound.delivered)
    const texts = reader.inbound.arrived.map(({ text }) => text)
    const isDelayed = owner.plan.willDelaySeconds !== 0
    for (const [k, connection] of owner.connections.entries()) {
      const { will, isAccepted, endedBy, atMs } = connection
      const count = counts.get(will) ?? 0
      const arrivedMs = reader.inbound.arrived.findLast(({ text }) => text === will)?.atMs ?? Infinity
      // While the log has diverged, both sides may publish the same will, or one may not know of it, so skip the check
      // then.
      const fork = this.run.forks.during(
        this.elapsedAt(atMs) - loggedWithinMs,
        this.elapsedAt(arrivedMs) + loggedWithinMs,
      )
      if (!this.run.coverage.of('a will is published once', 'wills').checksUnless(fork?.excuse)) continue
      if (qos === 2 && count > 1)
        this.accuse('a will is published once', `${name} got the ${will} ${count} times`)
      if (!isAccepted || endedBy === undefined || endedBy === 'disconnect') continue
      // Resuming the session may cancel a delayed will.
      if (isDelayed && k < owner.connections.length - 1) continue
      if (!reader.isAlive || atMs <= (reader.subscribedAtMs ?? Infinity)) continue
      const excuse =
        count === 0 && this.#mayBeWithdrawn(owner, connection)
          ? 'its client was sent away and returned'
          : undefined
      if (!this.run.coverage.of('a will that is due arrives', 'wills').checksUnless(excuse)) continue
      this.judged.due++
      if (count === 0) this.accuse('a will is published once', `${name} never got the ${will}`)
      if (owner.plan.publishes?.text !== undefined) continue
      const later = owner.outbound.all.find(({ connection }) => connection > k)
      if (later !== undefined && texts.slice(0, Math.max(0, texts.indexOf(will))).includes(later.text))
        this.accuse('a will precedes the next connection', `${name} got the ${will} after ${later.text}`)
    }
  }
}
