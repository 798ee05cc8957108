/**
 * Checks that in strict mode all servers commit the same log, and that every server which the clock server lists as in
 * sync always has all committed entries. The latter is what makes a failover safe, so checking it exposes a bug long
 * before a message is lost.
 */
import { commonPrefix, cutLineage, lineageEnd, type Lineage } from '@jwp/protocol'
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export class StrictCommits extends Checker implements Observer {
  #committed: Lineage = []
  readonly #lineages = new Map<ServerProcess, Lineage>()

  serverTurnEnded(server: ServerProcess, { lineage, commit, role }: Inspection): void {
    const { plan, record, servers } = this.world
    if (plan.minInSync === undefined || this.run.precondition.promise() !== 'holds') return
    this.#lineages.set(server, [...lineage])
    const end = lineageEnd(this.#committed)
    if (commonPrefix(lineage, this.#committed) < Math.min(commit, end))
      return this.accuse(
        'strict: one committed log',
        `${server.id} has committed other entries up to ${commit}`,
      )
    if (commit > end) {
      this.#committed = cutLineage(lineage, commit)
      const copies = new Set(servers.filter((each) => this.#hasAll(each)).map(({ host }) => host)).size
      if (role === 'root' && copies < plan.minInSync)
        this.accuse('strict: enough copies', `${server.id} has committed ${commit} with ${copies}`)
    }
    for (const member of record?.members ?? []) {
      const first = servers.find(({ id }) => id === member)!
      const { disk } = first.options
      const holder = disk === undefined ? first : servers.findLast(({ options }) => options.disk === disk)!
      if (this.#lineages.has(holder) && !this.#hasAll(holder))
        this.accuse('strict: members have every commit', `${holder.id} lacks ${lineageEnd(this.#committed)}`)
    }
  }

  #hasAll(server: ServerProcess): boolean {
    return commonPrefix(this.#lineages.get(server) ?? [], this.#committed) >= lineageEnd(this.#committed)
  }
}
