/** Checks that no peer is timed out unless a fault silences it, however long its frames take to transmit. */
import type { ServerEvent } from '@jwp/server/core'
import type { Fault, FaultKind } from '../faults/fault.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

/** Faults that can delay a frame's first byte beyond the heartbeat timeout. */
const silent: readonly FaultKind[] = ['partition', 'cut', 'flap', 'pause', 'slow']

const isSilent = (fault: Fault): boolean =>
  silent.includes(fault.kind) || (fault.kind === 'calendar' && fault.sleepsMs > 0)

export class PeerTimeouts extends Checker implements Observer {
  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event !== 'orphaned' && event.event !== 'child-lost') return
    if (event.why !== 'silent for too long') return
    if (this.world.plan.faults.some(isSilent)) return
    const peer = event.event === 'orphaned' ? event.parent : event.child
    // A crash discards the frames on their way, and over a long link the timeout can precede the reset.
    if (this.world.servers.some(({ id, isAlive }) => id === peer && !isAlive)) return
    this.accuse('no responsive peer is timed out', `${server.id} takes ${peer} for dead`)
  }
}
