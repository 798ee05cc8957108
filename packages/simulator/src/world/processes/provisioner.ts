/**
 * Simulates autoscaling: starts a new server when a running one requests it. That takes a while, and sometimes fails,
 * with or without an error.
 */
import type { GrowthPlan, ServerPlan } from '../plan/world-plan.js'
import type { WorldParts } from '../world-parts.js'
import type { ProvisionEffect, ServerProcess, ServerProcessOptions } from './server-process.js'

export class Provisioner {
  readonly #parts: WorldParts
  readonly #plan: GrowthPlan
  readonly #start: (plan: ServerPlan) => ServerProcess
  #started = 0
  /** The requests to start a server that have not been cancelled. */
  readonly #wanted = new Set<string>()
  readonly #byRequest = new Map<string, ServerProcess>()

  constructor(parts: WorldParts, plan: GrowthPlan, start: (plan: ServerPlan) => ServerProcess) {
    this.#parts = parts
    this.#plan = plan
    this.#start = start
  }

  optionsFor({ isGrown }: ServerPlan): Pick<ServerProcessOptions, 'growth' | 'provision'> {
    const { maxClients, maxServers, endWhenIdleMs } = this.#plan
    return {
      growth: { maxClients, maxServers, ...(isGrown === true ? { endWhenIdleMs } : {}) },
      provision: (server, effect) => this.#provision(server, effect),
    }
  }

  #provision(server: ServerProcess, { type, attempt }: ProvisionEffect): void {
    const request = `${server.id} ${attempt}`
    if (type === 'abandon-start') {
      this.#wanted.delete(request)
      this.#byRequest.get(request)?.askToLeave()
      return
    }
    const { queue, random } = this.#parts
    this.#wanted.add(request)
    const fails = random.chance(this.#plan.failing)
    const isSilent = random.chance(0.5)
    queue.after(random.between(...this.#plan.startTakesMs), () => {
      if (fails) {
        if (!isSilent) server.receive({ type: 'start-failed', attempt, info: 'the cloud is full' })
        return
      }
      // Only an explicit cancellation stops the new server from starting. The death of the requesting server does not.
      if (!this.#wanted.has(request)) return
      const name = `g${++this.#started}`
      const grown = { name, remote: server.host, startAtMs: 0, skewMs: 0, isGrown: true }
      this.#byRequest.set(request, this.#start(grown))
    })
  }
}
