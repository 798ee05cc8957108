/**
 * Checks how servers treat a peer with an incompatible protocol version. Its requests get an explicit refusal. Roots
 * that look for other trees probe it with exponential backoff, but orphans poll it every time, since it may be their
 * only route back. A server that is configured to join it exits with an error.
 */
import type { Address, ServerMessage } from '@jwp/protocol'
import type { Fault, FaultKind } from '../faults/fault.js'
import type { Observer } from '../observers.js'
import type { ForeignServer } from '../processes/foreign-server.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

/** Faults that defeat the backoff: they delay or lose the refusal, or shorten the pauses by moving the clock. */
const delayingFaults: readonly FaultKind[] = [
  'partition',
  'flap',
  'pause',
  'slow',
  'stall',
  'jump',
  'calendar',
]
const firstPauseMs = 2_000
/** Allows for one request that was in flight when the first refusal arrived. */
const inFlightAllowance = 1

interface RequestCounts {
  readonly sinceMs: number
  probes: number
  joins: number
}

export class ForeignVersions extends Checker implements Observer {
  readonly #requests = new Map<string, RequestCounts>()
  /** The numbers of requests refused from, and sent to, incompatible servers. */
  refused = 0
  asked = 0

  foreignAnswered(foreign: ForeignServer, target: Address, answers: readonly ServerMessage[]): void {
    // A dead or partitioned server gives no answer, and its replacement may be incompatible too.
    if (answers.length === 0 || this.world.foreignAt(`${target.host}:${target.port}`) !== undefined) return
    this.refused++
    const [answer] = answers
    if (answers.length === 1 && answer?.type === 'AUTHENTICATION_FAIL' && answer.versions !== undefined)
      return
    this.accuse(
      'other versions are refused in words',
      `${target.name} to ${foreign.host}: ${JSON.stringify(answers)}`,
    )
  }

  foreignAsked(foreign: ForeignServer, host: string, message: ServerMessage): void {
    this.asked++
    const nowMs = this.world.elapsedMs
    const asker = this.world.server(host)
    const key = `${asker?.id ?? host} ${foreign.endpoint}`
    let questions = this.#requests.get(key)
    if (questions === undefined)
      this.#requests.set(key, (questions = { sinceMs: nowMs, probes: 0, joins: 0 }))
    if (message.type === 'PROBE') questions.probes++
    // An incompatible server never accepts a probe, so servers have no reason to keep trying to join it.
    if (message.type === 'AUTHENTICATE' && !message.dry) questions.joins++
    const pauses = Math.floor(Math.log2((nowMs - questions.sinceMs) / firstPauseMs + 1))
    if (questions.probes > 1 + pauses + inFlightAllowance && !this.world.plan.faults.some(isLate))
      this.accuse('retries back off', `${key}: ${questions.probes} probes`)
    if (questions.joins > 1 + inFlightAllowance)
      this.accuse('retries back off', `${key}: ${questions.joins} times asked to take it`)
  }

  serverEnded({ id, stop, endInfo, options: { remote } }: ServerProcess): void {
    if (stop?.code !== 'version') return
    const foreign = remote && this.world.foreignAt(`${remote.host}:${remote.port}`)
    if (foreign === undefined) this.accuse('no server gives up', `${id} ${endInfo}`)
  }
}

const isLate = (fault: Fault): boolean => delayingFaults.includes(fault.kind)
