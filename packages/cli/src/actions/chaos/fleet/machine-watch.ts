/**
 * Detects processes that are starved of CPU. Starvation looks like a pause to other servers, so the guarantees for
 * pauses apply. The data comes from the kernel (Linux only), so that a server bug cannot pass as overload.
 */
import { readFileSync } from 'node:fs'
import { lengthOf, overlap, type Span } from '../span.js'

export interface Standstill extends Span {
  /** A server's name, or `the relays` for this process, through which all traffic passes. */
  readonly who: string
}

const lookEveryMs = 200
/** Starvation shorter than one heartbeat interval has no visible effect, and is ignored. */
const shortestMs = 250
export const relaysName = 'the relays'

interface Waited {
  readonly pid: number
  readonly ms: number
}

export class MachineWatch {
  readonly #pids: () => readonly (readonly [name: string, pid: number | undefined])[]
  readonly #standstills: Standstill[] = []
  readonly #waited = new Map<string, Waited>()
  readonly #timer: NodeJS.Timeout
  #lookedMs = performance.now()

  constructor(pids: () => readonly (readonly [name: string, pid: number | undefined])[]) {
    this.#pids = pids
    this.#timer = setInterval(() => {
      this.#look(performance.now())
    }, lookEveryMs)
  }

  /** The periods of starvation that overlap this span. */
  during(span: Span): Standstill[] {
    return this.#standstills.filter((each) => overlap(each, span))
  }

  get longest(): Standstill | undefined {
    return this.#standstills.reduce<Standstill | undefined>(
      (longest, each) => (longest === undefined || lengthOf(each) > lengthOf(longest) ? each : longest),
      undefined,
    )
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #look(nowMs: number): void {
    this.#note(relaysName, nowMs - this.#lookedMs - lookEveryMs, nowMs)
    this.#lookedMs = nowMs
    for (const [name, pid] of this.#pids()) {
      const ms = pid === undefined ? undefined : waitedMs(pid)
      if (pid === undefined || ms === undefined) continue
      const before = this.#waited.get(name)
      this.#waited.set(name, { pid, ms })
      if (before?.pid === pid) this.#note(name, ms - before.ms, nowMs)
    }
  }

  #note(who: string, forMs: number, nowMs: number): void {
    if (forMs >= shortestMs) this.#standstills.push({ who, fromMs: nowMs - forMs, toMs: nowMs })
  }
}

/** Total time that a process has waited in the run queue, or undefined if the system does not report it. */
function waitedMs(pid: number): number | undefined {
  try {
    const [, waitedNs] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')
    return waitedNs === undefined ? undefined : Number(waitedNs) / 1e6
  } catch {
    return undefined
  }
}
