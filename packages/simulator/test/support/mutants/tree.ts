/** Elections, joins, merges and liveness. */
import type { Mutant } from './mutant.js'

export const treeMutants: readonly Mutant[] = [
  {
    title: 'a server that holds less takes over as well: no "better position"',
    file: 'server/dist/core/replication/tree/election.js',
    from: 'isBetterPosition(answer.position, own)',
    to: 'false',
    in: 'processes',
  },
  {
    title: 'the first server that is attached says yes: no walk to the root',
    file: 'server/dist/core/replication/tree/join-requests.js',
    from: 'return role.isRoot ? this.#decide(message, addressOf(message)) : undefined;',
    to: 'return role.isRoot ? this.#decide(message, addressOf(message)) : { ok: true, rootLineage: this.#needs.log.lineage };',
    in: 'processes',
  },
  {
    title: 'the longer log is the junior',
    file: 'server/dist/core/replication/tree/merging.js',
    from: 'return log.last < other.length;',
    to: 'return log.last > other.length;',
    in: 'two-trees-of-different-length.json',
  },
  {
    title: 'a new root opens its term without a marker',
    file: 'server/dist/core/replication/tree/founding.js',
    from: 'listeners.becameRoot(how);',
    to: 'log.truncateTo(log.last - 1); listeners.becameRoot(how);',
    in: 'processes',
  },
  {
    title: 'part of a long frame is no sign of life',
    file: 'server/dist/core/replication/tree/liveness.js',
    from: 'if (isTreeLink(peer))\n            this.heard(peer);',
    to: '',
    in: 'a-long-frame-on-a-thin-line.json',
  },
  {
    title: 'roots ask who speaks another version as often as all others',
    file: 'server/dist/core/replication/tree/merging.js',
    from: '[foreign, otherNetworks].some(',
    to: '[otherNetworks].some(',
    in: 'processes',
  },
  {
    title: 'heartbeats do not tell what is applied',
    file: 'server/dist/core/replication/tree/liveness.js',
    from: 'applied: appliedFor(peer)',
    to: '',
    in: 'a-wish-is-lost-with-its-link.json',
  },
  {
    title: 'a server that is being drained keeps its children',
    file: 'server/dist/core/replication/tree/child-handover.js',
    from: 'this.#releaseChildren(deadpool.path[0]?.address);',
    to: '{}',
    in: 'processes',
  },
  {
    title: 'a root that is being drained stays the root',
    file: 'server/dist/core/replication/tree/child-handover.js',
    from: 'role.isRoot && inSync.hasSuccessor && !merging.isMerging',
    to: 'false',
    in: 'processes',
  },
  {
    title: 'old servers are taken into a network of a newer level',
    file: 'server/dist/core/replication/tree/supported-levels.js',
    from: 'return whyApart(role.isOrphan ? this.own() : this.whole(), levelsOf(name, levels));',
    to: 'return undefined;',
    in: 'processes',
  },
]
