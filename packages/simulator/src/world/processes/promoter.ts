/**
 * An operator who runs `jwp promote` when all members are lost, and the servers cannot know that: across machines, or if
 * a member had a disk.
 */
import { epochNumber } from '@jwp/protocol'
import type { EventQueue } from '../event-queue.js'
import type { WorldPlan } from '../plan/world-plan.js'
import type { Member, RecordShelf } from './record-shelf.js'
import type { ServerProcess } from './server-process.js'

const everyMs = 1_000

interface Scene {
  readonly plan: WorldPlan
  readonly queue: EventQueue
  readonly shelf: RecordShelf
  alive(): readonly ServerProcess[]
}

export class Promoter {
  constructor(
    private readonly scene: Scene,
    private readonly memberOf: (id: Member['id']) => Member,
  ) {}

  watch(): void {
    const { queue, shelf, plan } = this.scene
    queue.after(everyMs, () => this.watch())
    const record = shelf.latest
    if (record === undefined || !shelf.areMembersLost(record)) return
    if (plan.recordHome === 'file' && !record.members.some((id) => this.memberOf(id).hasDisk)) return
    const states = this.scene.alive().map((server) => ({ server, ...server.core.inspect() }))
    if (states.some(({ role }) => role === 'root')) return
    const termOf = ({ lineage }: (typeof states)[number]): number =>
      lineage.length === 0 ? 0 : epochNumber(lineage.at(-1)![0])
    const [best] = states
      .filter(({ role }) => role === 'orphan')
      .sort((a, b) => termOf(b) - termOf(a) || b.lastIndex - a.lastIndex)
    best?.server.receive({ type: 'promote', request: 0 })
  }
}
