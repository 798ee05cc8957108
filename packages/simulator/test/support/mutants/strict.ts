/** Strict mode: the rules of docs/internals/strict-mode.md. */
import type { Mutant } from './mutant.js'

const folder = 'server/dist/core/replication'

export const strictMutants: readonly Mutant[] = [
  {
    title: 'a server outside the in-sync set becomes root',
    file: `${folder}/strict/takeover.js`,
    from: ' && record.members.includes(state.member)',
    to: '',
    in: 'strict-processes',
  },
  {
    title: 'a root commits with fewer members than --min-in-sync',
    file: `${folder}/strict/member-set.js`,
    from: 'if (this.#record.members.length < clusterMode.minInSync)',
    to: 'if (false)',
    in: 'strict-processes',
  },
  {
    title: 'a root commits without an in-sync member before the clock has recorded its removal',
    file: `${folder}/strict/member-set.js`,
    from: '[...record.members, ...(pending?.members ?? [])]',
    to: '(pending ?? record).members',
    in: 'strict-processes',
  },
  {
    title: 'a child joins the in-sync set before it has all committed entries',
    file: `${folder}/strict/member-set.js`,
    from: 'Math.max(commit.index, commit.termStart)',
    to: '0',
    in: 'strict-processes',
  },
  {
    title: 'a root commits without a new in-sync member until the clock has confirmed its addition',
    file: `${folder}/strict/member-set.js`,
    from: '[...record.members, ...(pending?.members ?? [])]',
    to: 'record.members',
    in: 'strict-processes',
  },
  {
    title:
      'a root assumes that its change to the in-sync set was not stored if the clock server does not answer',
    file: `${folder}/strict/member-set.js`,
    from: 'record.version >= this.#pending.version',
    to: '(record.version >= this.#pending.version || arbiter.nextDeadlineMs() === undefined)',
    in: 'strict-processes',
  },
  {
    title: 'a server accepts a root whose term is lower than its own',
    file: `${folder}/strict/strict-mode.js`,
    from: 'isUndecided ? 0 : state.term',
    to: '0',
    in: 'its plan',
  },
  {
    title: 'without --strict, a root commits alone although the record lists other members',
    file: `${folder}/strict/member-set.js`,
    from: 'for (const member of this.awaited)',
    to: 'for (const member of clusterMode.home === undefined ? this.awaited : [])',
    in: 'default-people',
  },
  {
    title: 'a server promotes itself although a member is still running',
    file: `${folder}/strict/recovery.js`,
    from: 'arbiter.shown?.haveMembersEnded === true',
    to: '!arbiter.record?.members.includes(arbiter.state.member)',
    in: 'its plan',
  },
  {
    title: 'a member that cannot commit disconnects its clients',
    file: `${folder}/strict/availability.js`,
    from: ' && reachCheck.mayOthersCommit',
    to: '',
    in: 'its plan',
    breaks: 'a member keeps its clients',
  },
  {
    title: 'compare-and-set ignores writes that are in the log but not yet applied',
    file: 'server/dist/core/broker/retention/conditions.js',
    from: '        this.#scan();\n',
    to: '',
    in: 'strict-none',
  },
  {
    title: 'a read of a retained value does not wait for its server to catch up with the log',
    file: 'server/dist/core/broker/delivery/retained-reads.js',
    from: '!read.hasCaughtUp',
    to: 'false',
    in: 'strict-none',
  },
  {
    title: 'compare-and-set matches a retained value that has expired',
    file: 'server/dist/core/broker/retention/conditions.js',
    from: 'retained.unexpiredOf(topic, now)',
    to: 'retained.of(topic)',
    in: 'strict-none',
  },
  {
    title: 'a subscriber is not told that a retained value has expired',
    file: 'server/dist/core/broker/delivery/removal-notices.js',
    from: 'retained.removedAt(index)',
    to: 'undefined',
    in: 'strict-none',
  },
]
