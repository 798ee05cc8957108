/**
 * Checks that, after healing, history reads return no more than a policy allows, and no disk or backup holds a purged
 * message.
 */
import { entriesIn, filtersOverlap, type LogPosition, type PolicyBody } from '@jwp/protocol'
import { ClosedHistory } from '@jwp/server/core/internal'
import type { HistoryDisk } from '../processes/history-disk.js'
import type { Page, Walk } from '../processes/history-reader.js'
import { Checker } from './checker.js'
import { bytesOf, purgedUpTo } from './kept-messages.js'
import type { ShadowLog } from './log-shadow.js'
import { keysOf, nameOf } from './page-spans.js'
import { asciiOf, jsonOf } from './read-bytes.js'
import { matchesTopic } from './topic-matching.js'

type Entries = ShadowLog['entries']

/**
 * The retention policies in effect after these entries. If a filter's policy was changed concurrently, the higher value
 * of each limit wins, and setting a policy wins over deleting it.
 */
function finalPolicies(entries: Entries): Pick<PolicyBody, 'filter' | 'limits'>[] {
  const changes = entries
    .filter(({ kind }) => kind === 'policy')
    .map(({ publisher, n, body }) => ({ publisher, n, ...(jsonOf(body) as PolicyBody) }))
  const standing = changes.filter(
    ({ filter, limits, publisher, n }) =>
      Object.keys(limits).length > 0 &&
      !changes.some((it) => it.filter === filter && it.knows.some(([by, k]) => by === publisher && k >= n)),
  )
  return [...new Set(standing.map(({ filter }) => filter))].map((filter) => {
    const highest = (name: 'messages' | 'bytes'): number =>
      Math.max(...standing.filter((it) => it.filter === filter).map(({ limits }) => limits[name] ?? Infinity))
    return { filter, limits: { messages: highest('messages'), bytes: highest('bytes') } }
  })
}

/** The keys of this filter's messages that the count limits exclude at the end of these entries. */
export function beyondCounts(entries: Entries, filter: string): Set<string> {
  const policies = finalPolicies(entries)
  const topics = new Set(entries.map(({ topic }) => topic).filter((topic) => matchesTopic(filter, topic)))
  return new Set(
    [...topics].flatMap((topic) => {
      const policy =
        policies.find((it) => it.filter === topic) ?? policies.find((it) => matchesTopic(it.filter, topic))
      return entries
        .filter((it) => it.topic === topic)
        .slice(0, -(policy?.limits.messages ?? Infinity))
        .map(({ key }) => key)
    }),
  )
}

const textOf = (contents: readonly Uint8Array[]): string => contents.map(asciiOf).join('')
/** The history may store a message without the text around its payload. */
const payloadOf = (body: Uint8Array): string =>
  asciiOf(body).replace(/^.*?"activity":\{|"authenticated_user":.*$/gs, '')

/** Whether a flipped bit has turned another message's payload into this one, such as "says 113" into "says 112". */
const isMadeByDamage = (payload: string, { flips }: HistoryDisk): boolean =>
  flips.some(({ around, offset }) =>
    asciiOf(around.subarray(Math.max(0, offset - payload.length + 1), offset + payload.length)).includes(
      payload,
    ),
  )

export class HistoryRemoval extends Checker {
  /**
   * @param hasSnapshot whether any server has installed a snapshot. That pauses the expiry of its history, so disks are
   * then not checked
   * @returns how many limits and purges had to remove a message
   */
  judge(walks: readonly Walk[], { entries }: ShadowLog, hasSnapshot: boolean): number {
    this.#judgeBackups(entries)
    return this.#judgeLimits(walks, entries) + (hasSnapshot ? 0 : this.#judgeDisks(entries))
  }

  /**
   * Checks that changing a retention policy does not bring messages back. One that exceeded a count limit when the
   * change was requested must appear in no later history page.
   */
  judgeExpired(walks: readonly Walk[], { entries }: ShadowLog): void {
    const guarantee = 'expired messages stay expired'
    const coverage = this.run.coverage.of(guarantee, 'policy changes')
    // A damaged range that only absent servers have is neither being copied nor missing yet.
    const isDamaged = this.world.plan.faults.some(({ kind }) => kind === 'damage')
    for (const [k, { kind, publisher, body }] of entries.entries()) {
      if (kind !== 'policy') continue
      const { filter, at } = jsonOf(body) as PolicyBody & { at?: LogPosition }
      const barriers = entries
        .slice(0, k)
        .flatMap((it, index) => (it.kind === 'barrier' && it.publisher === publisher ? [index] : []))
      // A barrier that the server had not applied when it made the change belongs to a later request.
      const [epoch, applied = 0] = at?.at(-1) ?? []
      const requested =
        barriers.findLast((index) => index < applied && entries[index]!.epoch === epoch) ??
        barriers.at(-1) ??
        -1
      const expired = beyondCounts(entries.slice(0, requested + 1), filter)
      if (expired.size === 0) continue
      const excuse =
        this.#undoneChange(entries, filter) ?? this.run.forks.holding(entries[requested]!.key)?.excuse
      if (!coverage.checksUnless(excuse)) continue
      for (const walk of walks) {
        // Skip pages from a server that lacks part of its history, or is still copying it: without the newer messages,
        // it cannot tell that an older one exceeds the count limit.
        const pages = walk.pages.filter(
          ({ applied, epoch, hasHole, isCopying, end }) =>
            applied > k &&
            entries[applied - 1]?.epoch === epoch &&
            !hasHole &&
            !isCopying &&
            !(isDamaged && end.gap === 'catching-up'),
        )
        for (const page of pages.filter((each) => keysOf([each]).some((key) => expired.has(key)))) {
          const counted = this.#countedBy(page, walk, entries.slice(0, requested + 1))
          const beyond = beyondCounts(counted, filter)
          const key = keysOf([page]).find((each) => beyond.has(each))
          if (key === undefined) coverage.excuse('a rejoined server had reported the newer messages as lost')
          else this.accuse(guarantee, `${nameOf(walk)} has ${key} after the change at ${k + 1}`)
        }
      }
    }
  }

  /**
   * The entries that this page's server can count. On the side of a partition that did not know the policy, it may have
   * dropped some of a topic's messages, and kept older ones for a backlog. Its page must then report a gap.
   */
  #countedBy({ server, end }: Page, walk: Walk, entries: Entries): Entries {
    if (end.gap !== 'removed' || !this.run.forks.all.some(({ servers }) => servers.has(server)))
      return entries
    const shown = new Set(keysOf(walk.pages))
    return entries.filter(({ isActivity, key }) => !isActivity || shown.has(key))
  }

  /**
   * Whether a message that a count limit had removed may return, because a policy change on a partition's losing side
   * kept it there.
   */
  mayReappear(entries: Entries, key: string, topic: string): boolean {
    const own = finalPolicies(entries).filter(({ filter }) => matchesTopic(filter, topic))
    const filters = [topic, ...own.map(({ filter }) => filter)]
    if (filters.every((filter) => this.#undoneChange(entries, filter) === undefined)) return false
    // The final log may never show a limit in force that applied on the side which later rejoined.
    const changes = this.run.shadow.policyChanges
    const exceededOnItsSide = ({ epoch }: Entries[number], k: number): boolean => {
      const messages = entries.filter((it) => it.isActivity && it.epoch === epoch)
      const policies = changes.slice(0, k + 1).filter((it) => it.epoch === epoch)
      return beyondCounts([...messages, ...policies], topic).has(key)
    }
    return (
      this.run.shadow.beforePolicies.some((before) => beyondCounts(before, topic).has(key)) ||
      changes.some(exceededOnItsSide)
    )
  }

  /**
   * Returns a reason to skip the check if a retention policy that overlaps this filter was changed on the side of a
   * partition that lost the merge. That side may have kept messages that expired on the other.
   */
  #undoneChange(entries: Entries, filter: string): string | undefined {
    const isUndone = this.run.shadow.policyChanges.some(({ kind, key, epoch, body }) => {
      if (kind !== 'policy') return false
      const change = jsonOf(body) as PolicyBody & { at?: LogPosition }
      // A change that was made just before the merge is logged only after it, but names its position on the losing side.
      const [madeIn, index = 0] = change.at?.at(-1) ?? []
      const isFromLosingSide =
        entries[index - 1]?.epoch !== madeIn || !entries.some((it) => it.key === key && it.epoch === epoch)
      return isFromLosingSide && filtersOverlap(filter, change.filter)
    })
    return isUndone ? 'a merge undid a change of an overlapping policy' : undefined
  }

  #judgeBackups(entries: Entries): void {
    const guarantee = 'a backup has no purged payload'
    const purges = entries.filter(({ kind }) => kind === 'purge')
    for (const { id, core } of purges.length === 0 ? [] : this.world.alive())
      for (const message of core.backup()) {
        if (message.type !== 'LOG') continue
        for (const [k, { topic, timestamp, body }] of entriesIn(message.runs).entries()) {
          if (topic === undefined || timestamp > purgedUpTo(purges, topic)) continue
          this.run.coverage.of(guarantee, 'messages').check(1)
          const index = message.from + k
          if (String(body) === String(entries[index - 1]?.body))
            this.accuse(guarantee, `that of ${id} has ${topic} at ${index}`)
        }
      }
  }

  #judgeLimits(walks: readonly Walk[], entries: Entries): number {
    const policies = finalPolicies(entries)
    let judged = 0
    for (const { filter, limits } of policies) {
      // Two simulated filters overlap only if one of them is an exact topic.
      const own = entries.filter(
        ({ topic }) =>
          matchesTopic(filter, topic) && !policies.some((it) => it.filter === topic && topic !== filter),
      )
      const exceeds = (some: Entries): boolean =>
        bytesOf(some) > (limits.bytes ?? Infinity) ||
        [...new Set(some.map(({ topic }) => topic))].some(
          (topic) => some.filter((it) => it.topic === topic).length > (limits.messages ?? Infinity),
        )
      if (
        !this.run.coverage
          .of('history ends with its policy', 'policies')
          .checksUnless(this.#undoneChange(entries, filter))
      )
        continue
      if (exceeds(own)) judged++
      for (const walk of walks.filter(({ at }) => at !== undefined)) {
        const had = new Set(keysOf(walk.pages))
        if (exceeds(own.filter(({ key }) => had.has(key))))
          this.accuse(
            'history ends with its policy',
            `${nameOf(walk)} at ${walk.at!.id} exceeds ${JSON.stringify(limits)}`,
          )
      }
    }
    return judged
  }

  #judgeDisks(entries: Entries): number {
    const purges = entries.filter(({ kind }) => kind === 'purge')
    const disks = this.world
      .alive()
      .flatMap(({ id, options: { disk } }) => (disk === undefined ? [] : [{ id, disk }]))
    for (const { id, disk } of purges.length === 0 ? [] : disks) {
      const chunks = [...new ClosedHistory(disk.history).copy().parts].flatMap(({ add }) => add)
      for (const [{ topic, first, firstTimestamp }] of chunks)
        if (firstTimestamp <= purgedUpTo(purges, topic))
          this.accuse('purged messages leave the store', `${id} holds ${topic} at ${first}`)
      // A merge can log a message again with a later timestamp, which the purge does not cover.
      const isPurged = ({ timestamp, topic = '' }: Entries[number]): boolean =>
        timestamp <= purgedUpTo(purges, topic)
      const spared = textOf([
        ...chunks.map(([, content]) => content),
        ...entries.filter((it) => !isPurged(it)).map(({ body }) => body),
      ])
      const stored = textOf([...disk.history.list().keys()].map((name) => disk.history.contentOf(name)))
      for (const { key, body } of entries.filter((it) => it.isActivity && isPurged(it))) {
        const payload = payloadOf(body)
        if (stored.includes(payload) && !spared.includes(payload) && !isMadeByDamage(payload, disk.history))
          this.accuse('purged messages are overwritten', `the files of ${id} hold ${key}`)
      }
    }
    return purges.length * disks.length
  }
}
