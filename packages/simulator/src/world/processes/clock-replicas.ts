/**
 * Replicated clocks on servers' hosts, each beside a member of etcd, so that a partition cuts all three off together.
 * They share the state of one `ClockProcess`. Of etcd, only its availability is simulated: it serves the hosts that reach
 * its leader, and elects another when the leader has lost its majority.
 */
import type { ClockAddresses, ClockMessage } from '@jwp/protocol'
import type { RecordRequest } from '@jwp/protocol/internal'
import type { Connection, ConnectionEnd } from '../network/connection.js'
import type { ClockReplicasPlan } from '../plan/world-plan.js'
import type { WorldParts } from '../world-parts.js'
import type { ClockProcess } from './clock-process.js'

/** How long a real clock waits for etcd, with the default lease. */
const storeTimeoutMs = 500
const checkEveryMs = 25

export class ClockReplicas {
  #leader: string
  #leaderlessMs = 0

  constructor(
    private readonly parts: WorldParts,
    private readonly clock: ClockProcess,
    private readonly plan: ClockReplicasPlan,
  ) {
    this.#leader = plan.leader ?? parts.random.pick(plan.hosts)
    for (const host of plan.hosts)
      parts.network.listen(`${host}:${clock.port}`, {
        host,
        get isAlive() {
          return clock.isAlive
        },
        accept: (connection) => this.#accept(host, connection),
      })
    this.#watchLeader()
  }

  get addresses(): ClockAddresses {
    const [first, ...standbys] = this.plan.hosts.map((host) => ({ host, port: this.clock.port }))
    return { ...first!, standbys }
  }

  /** Whether this host reaches a clock that can use etcd, now or once an election has ended. */
  isUsableFrom(from: string): boolean {
    const leaders = this.#hasMajority(this.#leader) ? [this.#leader] : this.#electable
    const isUsable = (leader: string): boolean =>
      this.plan.hosts.some((host) => this.#areLinked(from, host) && this.#areLinked(host, leader))
    return leaders.length > 0 && leaders.every(isUsable)
  }

  get #electable(): string[] {
    return this.plan.hosts.filter((host) => this.#hasMajority(host))
  }

  #areLinked(one: string, other: string): boolean {
    const { network } = this.parts
    return one === other || (!network.isCut(one, other) && !network.isCut(other, one))
  }

  #hasMajority(host: string): boolean {
    const { hosts } = this.plan
    return 2 * hosts.filter((other) => this.#areLinked(host, other)).length > hosts.length
  }

  #watchLeader(): void {
    const { queue, random } = this.parts
    queue.after(checkEveryMs, () => this.#watchLeader())
    this.#leaderlessMs = this.#hasMajority(this.#leader) ? 0 : this.#leaderlessMs + checkEveryMs
    if (this.#leaderlessMs >= this.plan.electionMs && this.#electable.length > 0)
      this.#leader = random.pick(this.#electable)
  }

  #accept(host: string, connection: Connection): ConnectionEnd {
    const end = this.clock.accept(connection)
    const serve = (request: ClockMessage | RecordRequest, waitedMs: number): void => {
      const { type, nonce } = request
      if (this.#hasMajority(this.#leader) && this.#areLinked(host, this.#leader)) end.arrived(request)
      else if (type !== 'RECORD') connection.send('acceptor', { type: 'NOT_LEADER', nonce })
      else if (waitedMs >= storeTimeoutMs)
        connection.send('acceptor', { type: 'RECORD_RESULT', nonce, info: 'etcd has no leader' })
      else this.parts.queue.after(checkEveryMs, () => serve(request, waitedMs + checkEveryMs))
    }
    return { ...end, arrived: (frame) => serve(frame as ClockMessage | RecordRequest, 0) }
  }
}
