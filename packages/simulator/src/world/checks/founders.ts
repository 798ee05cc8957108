/**
 * Checks that merging with a separately founded cluster brings in no message that the ACLs forbid, and that servers
 * with a peer list never found a second cluster.
 */
import type { ServerEvent } from '@jwp/server/core'
import { forbiddenText } from '../faults/emptied-fault.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'

export class Founders extends Checker implements Observer {
  /** The first term of each log, in the order of their founding. */
  readonly #origins: string[] = []

  serverReports(server: ServerProcess, { event }: ServerEvent): void {
    if (event !== 'became-root') return
    const { lineage } = server.core.inspect()
    if (lineage.length !== 1) return
    this.#origins.push(lineage[0]![0])
    if (this.world.plan.peers === undefined) return
    const holder = this.world.alive().find((other) => other !== server && other.core.inspect().lastIndex > 0)
    if (holder !== undefined)
      this.accuse('peers found one cluster', `${server.host} founded one, but ${holder.host} has a log`)
  }

  judge({ entries }: ShadowLog): void {
    const { plan, platform } = this.world
    if (!plan.faults.some(({ kind }) => kind === 'emptied')) return
    if (entries[0]?.epoch !== this.#origins[0])
      this.accuse('an emptied server loses the merge', `the log begins with term ${entries[0]?.epoch}`)
    for (const { isActivity, body, topic } of entries)
      if (isActivity && platform.decodeUtf8(body).includes(forbiddenText))
        this.accuse('an emptied server admits nothing forbidden', `the log has a message to ${topic}`)
  }
}
