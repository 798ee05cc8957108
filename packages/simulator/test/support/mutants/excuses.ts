/**
 * Mutants that test the exemptions (excuses) which the checkers grant under certain faults (docs/internals/testing.md).
 * Each plan comes close to one exemption's condition, so its mutant goes unnoticed if that exemption becomes too wide.
 */
import type { Mutant } from './mutant.js'

const everyHeirTakesOver = {
  file: 'server/dist/core/replication/election/available-election.js',
  from: 'isBetterPosition(answer.position, own)',
  to: '!wasHeir && isBetterPosition(answer.position, own)',
  breaks: 'I3 one order',
} as const

const smallShare = {
  file: 'server/dist/core/broker/history/eviction/rules.js',
  from: 'const defaultShare = 1 / 16;',
  to: 'const defaultShare = 1 / 64;',
  breaks: 'who was connected gets it',
} as const

const faults: readonly Omit<Mutant, 'in'>[] = [
  {
    title:
      'when a partition heals, acknowledged messages that are still in the log are declared lost instead of being appended again',
    file: 'server/dist/core/replication/pipeline/truncation.js',
    from: 'return this.#requeue(this.#withOutcomes(removed, isAnyCommitted));',
    to: `const messages = removedApplied.filter(({ kind }) => kind === 'activity');
      const lost = new Map(messages.map(({ publisher, lastN }) => [publisher, lastN]));
      this.needs.ownEntries.skip([...lost]);
      return this.#requeue(removed.filter(({ publisher }) => !lost.has(publisher)));`,
    breaks: 'I5 nothing is lost',
  },
  {
    title: 'the log drops entries at three quarters of the retention age',
    file: 'server/dist/core/replication/pipeline/retention.js',
    from: 'oldUpTo: this.#ages.lastOlderThan(retentionMs)',
    to: 'oldUpTo: this.#ages.lastOlderThan(0.75 * retentionMs)',
    breaks: 'nothing is dropped before its time',
  },
  {
    title: 'the log drops entries at nine tenths of the retention size',
    file: 'server/dist/core/replication/pipeline/retention.js',
    from: 'bytes <= options.limits.retentionBytes',
    to: 'bytes <= 0.9 * options.limits.retentionBytes',
    breaks: 'nothing is dropped before its time',
  },
  {
    title: 'two in-sync children both become root soon after a long partition has healed',
    ...everyHeirTakesOver,
  },
  {
    title:
      'two servers both become root, in a run where a root and its in-sync children die shortly afterwards',
    ...everyHeirTakesOver,
  },
  {
    title: 'after a brief outage, a server becomes root without waiting for the other servers to return',
    file: 'server/dist/core/replication/election/available-election.js',
    from: 'if (ageMs > waitMs)',
    to: 'if (allGone && freshAloneMs === 0 || ageMs > waitMs)',
    breaks: 'I3 one order',
  },
  {
    title:
      'a server that restarts from its disk beyond a brief partition becomes root at once, and wins the merge',
    file: 'server/dist/core/replication/election/available-election.js',
    from: 'if (ageMs > waitMs)',
    to: "if (freshAloneMs === 0) return { is: 'take-over', allGone: true }; if (ageMs > waitMs)",
    breaks: 'I3 what all servers have applied keeps its place',
  },
  {
    title: 'two in-sync children both become root shortly before a crash during an election',
    ...everyHeirTakesOver,
  },
  {
    title: 'two in-sync children both become root after a second cluster has merged',
    ...everyHeirTakesOver,
  },
  {
    title: 'an empty server founds a cluster without waiting for its parent',
    file: 'server/dist/core/replication/election/available-election.js',
    from: ' + freshAloneMs;',
    to: ';',
    breaks: 'I3 one order',
  },
  {
    title:
      'a message is acknowledged as replicated ("held") while only one server has it, between a partition and a second crash',
    file: 'server/dist/core/replication/pipeline/uplink.js',
    from: 'this.needs.wallClock.published(run.publisher, run.firstN);',
    to: 'this.needs.wallClock.published(run.publisher, run.firstN); this.needs.host.publishers.held([run.publisher, run.firstN, run.count]);',
    breaks: 'held messages survive',
  },
  {
    title: 'undelivered messages expire after half of --backlog-age',
    file: 'server/dist/core/broker/history/eviction/rules.js',
    from: 'this.expiredUpTo(Math.max(retentionMs, backlogMs))',
    to: 'this.expiredUpTo(backlogMs / 2)',
    breaks: 'a device gets what it has subscribed to for good',
  },
  {
    title: "a user's undelivered messages are evicted at a quarter of their quota",
    ...smallShare,
  },
  {
    title:
      "a user's undelivered messages are evicted too early, in a run where a disk is damaged only afterwards",
    ...smallShare,
  },
  {
    title: 'a new server drops part of a backlog although all servers with the history are reachable',
    ...smallShare,
  },
  {
    title: "a durable subscription's undelivered messages are evicted at a quarter of their quota",
    file: 'server/dist/core/broker/history/eviction/rules.js',
    from: 'this.backlogBytes = quotas.backlogBytes;',
    to: 'this.backlogBytes = quotas.backlogBytes / 4;',
    breaks: 'a device gets what it has subscribed to for good',
  },
  {
    title: 'the history evicts undelivered messages before it reaches its size limit',
    file: 'server/dist/core/broker/history/eviction/eviction.js',
    from: 'options.limits.historyBytes ?? byDefault',
    to: 'options.limits.historyBytes / 8',
    breaks: 'a device gets what it has subscribed to for good',
  },
  {
    title: "an offline device's subscriptions are deleted after three quarters of --backlog-age",
    file: 'server/dist/core/broker/durable/absent-devices.js',
    from: 'const limitMs = Math.max',
    to: 'const limitMs = 0.75 * Math.max',
    breaks: 'a device keeps its subscriptions',
  },
  {
    title:
      'a device loses its durable subscriptions, in a run where it was earlier connected to a server whose log had diverged',
    file: 'server/dist/core/broker/logins/welcome.js',
    from: '{ durable: durable.map(([filter]) => filter) }',
    to: '{}',
    breaks: 'a device keeps its subscriptions',
  },
  {
    title:
      'a returning user misses its first undelivered messages, in a run where it was earlier connected to a server whose log had diverged',
    file: 'server/dist/core/broker/durable/backlog.js',
    from: 'after: Math.min(from, now), skippedRanges: []',
    to: 'after: Math.min(from + 3, now), skippedRanges: []',
    breaks: 'who was connected gets it',
  },
  {
    title: "a server ignores a client's delivery confirmations, in a run where an unrelated link is slow",
    file: 'server/dist/core/broker/presence/presence-tracker.js',
    from: 'Math.min(confirmed ?? 0, written)',
    to: '0',
    breaks: 'nothing confirmed comes again',
  },
  {
    title: 'a replay omits its first message after logs have diverged',
    file: 'server/dist/core/broker/delivery/replay.js',
    from: 'this.#after = Math.min(end, after ?? end);',
    to: 'this.#after = Math.min(end, (after ?? end) + 1);',
    breaks: 'late subscribers get all requested history, in order',
  },
  {
    title: 'a replay omits messages at half the retention age',
    file: 'server/dist/core/broker/history/scanning/history.js',
    from: 'expired = storedHistory.ages.olderThan(options.limits.retentionMs',
    to: 'expired = storedHistory.ages.olderThan(options.limits.retentionMs / 2',
    breaks: 'late subscribers get all requested history, in order',
  },
  {
    title:
      'an MQTT session is ended for overflow although its backlog is within its quota, in a run where another topic is busy',
    file: 'server/dist/core/broker/history/eviction/expiry.js',
    from: 'thinned.bytes <= rules.backlogBytes',
    to: 'thinned.bytes <= (rules.backlogBytes /= 8)',
    breaks: 'an MQTT session is resumed',
  },
  {
    title: 'an MQTT message is acknowledged before it is logged, after logs have diverged',
    file: 'server/dist/core/protocols/mqtt/receiving.js',
    from: '[{ type, id }, pending]',
    to: '[{ type, id }, noWait]',
    breaks: 'QoS 2 loses nothing',
  },
  {
    title: "a reconnect does not publish the previous connection's will, after logs have diverged",
    file: 'server/dist/core/protocols/mqtt/connecting.js',
    from: 'will.dueAt === undefined',
    to: 'true',
    breaks: 'a will is published once',
  },
  {
    title: 'a finished job is assigned again after logs have diverged',
    file: 'server/dist/core/broker/groups/members.js',
    from: 'handed.add(key);',
    to: '',
    breaks: 'only failed and lost jobs repeat',
  },
  {
    title:
      'changing a retention policy makes expired messages readable again, in a run with a damaged history',
    file: 'server/dist/core/broker/retention/policies.js',
    from: 'common > 0 && common === lineageEnd(at)',
    to: 'false',
    breaks: 'expired messages stay expired',
  },
  {
    title: 'a rejoined server that has dropped newer messages ignores an earlier count limit',
    file: 'server/dist/core/broker/history/scanning/cutoff-floors.js',
    from: 'this.needs.policies.cutoffsOf(topic || undefined)',
    to: `this.needs.policies.cutoffsOf(topic || undefined).filter(
      ({ timestamp }) => !(this.needs.storedHistory.topics.all.get(topic)?.removedTimestamp > timestamp))`,
    breaks: 'expired messages stay expired',
  },
  {
    title:
      'a new deny rule withholds other topics from a lagging subscriber, on a branch that is then abandoned',
    file: 'server/dist/core/broker/acl/reading-rights.js',
    from: 'if (rules !== this.#rules)',
    to: 'if (current !== rules) return []; if (rules !== this.#rules)',
    breaks: 'subscribers get permitted messages once',
  },
]

export const excuseMutants: readonly Mutant[] = faults.map((fault) => ({ ...fault, in: 'its plan' }))
