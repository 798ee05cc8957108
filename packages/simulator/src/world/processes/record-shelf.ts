/**
 * The records of clusters in the default mode, which are at the clock or in files on the servers' machine. It also knows
 * when all members of a cluster have ended without leaving a disk.
 */
import type { ServerEffectOf } from '@jwp/server/core'
import { appliesTo, type ClusterRecord, type MemberId, type RecordWrite } from '@jwp/protocol/internal'
import type { Surroundings } from '../surroundings.js'

/** The least and the most time that a request to the file takes. */
const fileMs = [0.2, 2] as const

/** What the shelf must know of a server's process. */
export interface Member {
  readonly id: MemberId
  readonly isAlive: boolean
  /** It has ended, and has left no disk from which it could return. */
  readonly isLost: boolean
  readonly hasDisk: boolean
}

export class RecordShelf {
  /** The record that was written last. */
  latest: ClusterRecord | undefined
  /** The times at which a server took over from members that were all lost, by the queue's clock. */
  readonly takeoversMs: number[] = []
  readonly #records = new Map<string, ClusterRecord>()

  constructor(
    private readonly parts: Surroundings,
    private readonly memberOf: (id: MemberId) => Member,
  ) {}

  areMembersLost({ members }: ClusterRecord): boolean {
    return members.every((id) => this.memberOf(id).isLost)
  }

  /** Applies the write if it can. @returns the record afterwards */
  serve(cluster: string, write: RecordWrite | undefined): ClusterRecord | undefined {
    const { platform, queue } = this.parts
    const current = this.#records.get(cluster)
    if (write === undefined || !appliesTo(current, write, (text) => platform.sha256Hex(text))) return current
    if (current !== undefined && this.areMembersLost(current)) this.takeoversMs.push(queue.nowMs)
    this.#records.set(cluster, write.record)
    return (this.latest = write.record)
  }

  /** Serves a request to the record's file, whose locks show which servers have ended. */
  askFile(
    { cluster, write }: ServerEffectOf<'ask-record'>,
    answer: (shown: { record: ClusterRecord | undefined; haveMembersEnded: boolean }) => void,
  ): void {
    const { queue, random } = this.parts
    queue.after(random.between(...fileMs), () => {
      const record = this.serve(cluster!, write)
      const members = record?.members.map(this.memberOf) ?? []
      const haveMembersEnded = members.length > 0 && members.every((each) => !each.isAlive && !each.hasDisk)
      answer({ record, haveMembersEnded })
    })
  }

  /** The state folder or the clock's file is deleted. */
  clear(): void {
    this.#records.clear()
  }
}
