/** Measures the duration of the last parent failover, for monitoring. */
import type { ServerId, ServerStatus } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { RoleKeeper } from '../tree/role.js'
import type { TreeListener } from '../tree/tree-listener.js'

export interface LastSearchNeeds extends Pick<Shared, 'time'> {
  readonly role: Pick<RoleKeeper, 'now'>
}

export class LastSearch implements TreeListener {
  #lost: { readonly parent: ServerId; readonly atMs: number } | undefined
  #ended: { readonly parent: ServerId; readonly tookMs: number; readonly atMs: number } | undefined

  constructor(private readonly needs: LastSearchNeeds) {}

  /** Undefined until the first failover completes. */
  get latest(): ServerStatus['search'] {
    if (this.#ended === undefined) return undefined
    const { parent, tookMs, atMs } = this.#ended
    return { lost: parent, tookMs, agoMs: this.needs.time.nowMs - atMs }
  }

  parentLost(): void {
    const { time, role } = this.needs
    if (role.now.name === 'child') this.#lost = { parent: role.now.parentId, atMs: time.nowMs }
  }

  parentFound(): void {
    this.#end()
  }

  becameRoot(): void {
    this.#end()
  }

  #end(): void {
    if (this.#lost === undefined) return
    const { parent, atMs } = this.#lost
    const { nowMs } = this.needs.time
    this.#ended = { parent, tookMs: nowMs - atMs, atMs: nowMs }
    this.#lost = undefined
  }
}
