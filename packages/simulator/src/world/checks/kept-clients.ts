/**
 * Checks that a strict server does not send its clients away while the record lists it as a member, since no server
 * commits without it then. That needs an answer from the record's home, so the plan must leave the way to it intact.
 */
import type { Service } from '@jwp/protocol/internal'
import type { Inspection } from '@jwp/server/core'
import type { Fault } from '../faults/fault.js'
import type { Observer } from '../observers.js'
import { highLatencyMs } from '../plan/draw-links.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

const promise = 'a member keeps its clients'

/** These can keep a server from reading the record at the clock. */
const hindrances = new Set<Fault['kind']>([
  'partition',
  'cut',
  'flap',
  'slow',
  'thin',
  'blackout',
  'clock-crash',
  'clock-pause',
  'clock-hang',
])

export class KeptClients extends Checker implements Observer {
  readonly #services = new Map<ServerProcess, Service | undefined>()

  serverTurnEnded(server: ServerProcess, { service, role }: Inspection): void {
    const before = this.#services.get(server)
    this.#services.set(server, service)
    if (before === 'off' || before === undefined || service === 'on' || service === before) return
    if (role === 'child' || !this.world.isMember(server)) return
    const cases = this.run.coverage.of(promise, 'stalls')
    if (cases.checksUnless(this.#excuse) && service === 'off')
      this.accuse(promise, `${server.id} is a member, and has disconnected its clients`)
  }

  get #excuse(): string | undefined {
    const { recordHome, hasErraticClock, faults, network } = this.world.plan
    if (faults.some(({ kind }) => kind === 'record-lost')) return 'the record was lost'
    // A first read over a distant link takes longer than a server that is cut off may wait.
    const isFar = network.latencyMs[1] > highLatencyMs
    const isHindered = isFar || hasErraticClock === true || faults.some(({ kind }) => hindrances.has(kind))
    return recordHome !== 'file' && isHindered ? 'the clock may not have answered in time' : undefined
  }
}
