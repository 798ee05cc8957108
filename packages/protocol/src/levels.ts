/**
 * Feature levels define which entry kinds a cluster's log may contain. Every server applies the whole log, so one that
 * does not know a kind cannot take part, whatever its link protocol. New kinds need a new level, and a cluster moves to
 * it only when all its servers support it.
 */
import type { EntryKind } from './entry.js'
import type { EntryRun } from './entry-run.js'
import { maxOperatorWordsLength, maxServerNameLength } from './limits.js'
import type { Platform } from './machine.js'
import { count, list, MalformedMessage, maybe, record, text, type Check } from './shape.js'

/** The newest feature level that this release supports. Raise it whenever older releases would misread new entries. */
export const newestLevel = 8

/** Every cluster runs at this level or above. Only the entries that earlier releases logged can be below it. */
export const lowestLevel = 7

/**
 * The feature level that introduced each entry kind.
 * - 1: the kinds that predate feature levels.
 * - 2: `level`, `account`.
 * - 3: `cursor`, `policy`, `purge`, `retained`, `session`, `group`.
 * - 4: `rule`.
 * - 5 to 8: none, but new operations and fields in existing kinds.
 */
export const levelOfKind: Readonly<Record<EntryKind, number>> = {
  activity: 1,
  register: 1,
  barrier: 1,
  marker: 1,
  skip: 1,
  expire: 1,
  keep: 1,
  login: 1,
  logout: 1,
  gone: 1,
  delivered: 1,
  resumed: 1,
  access: 1,
  durable: 1,
  level: 2,
  account: 2,
  cursor: 3,
  policy: 3,
  purge: 3,
  retained: 3,
  session: 3,
  group: 3,
  rule: 4,
}

/** Body of a `level` entry: from here on, the log may use this feature level. */
export interface LevelBody {
  readonly level: number
  /** The operator who raised the level; absent if the root did so automatically. */
  readonly by?: string | undefined
}

export const levelBodyShape: Check<LevelBody> = record({
  level: count,
  by: maybe(text(maxOperatorWordsLength)),
})

/** The lowest feature level that a server needs to read these entries. */
export function levelNeededBy(runs: readonly EntryRun[], platform: Pick<Platform, 'decodeUtf8'>): number {
  let needed = 1
  for (const run of runs) {
    needed = Math.max(needed, levelOfKind[run.kind])
    if (run.kind !== 'level') continue
    for (let k = 0; k < run.count; k++) needed = Math.max(needed, levelInBody(run.bodyAt(k), platform))
  }
  return needed
}

/**
 * The level in a `level` entry. A malformed body counts as level 1 on every server, so that it cannot break
 * replication.
 */
function levelInBody(body: Uint8Array, platform: Pick<Platform, 'decodeUtf8'>): number {
  try {
    return levelBodyShape(JSON.parse(platform.decodeUtf8(body)), 'level').level
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof SyntaxError) return 1
    throw error
  }
}

/** The most servers to name as holding back the cluster's feature level. */
const maxNamed = 8

/** The feature levels of a tree or subtree, exchanged when it meets another. */
export interface TreeLevels {
  /** The feature level needed to read the tree's log. */
  readonly log: number
  /** The newest level that all of the tree's servers support. */
  readonly speaks: number
  /**
   * The names of some servers that support no level above `speaks`. Absent if all servers support the newest level that
   * the sender knows.
   */
  readonly by?: readonly string[] | undefined
}

export const treeLevelsShape: Check<TreeLevels> = record({
  log: count,
  speaks: count,
  by: maybe(list(text(maxServerNameLength), maxNamed)),
})

/**
 * The levels that a neighbour reports for its side of the tree.
 * @param name the neighbour, which is listed in `by` if it is outdated
 */
export function levelsOf(name: string, said: TreeLevels): TreeLevels {
  return said.by !== undefined || said.speaks >= newestLevel ? said : { ...said, by: [name] }
}

/**
 * Combines the feature levels of several subtrees. The supported level is the lowest among them, but never below the
 * log's level, since servers that cannot read the log are rejected.
 */
export function levelsTogether(log: number, parts: readonly TreeLevels[]): TreeLevels {
  const lowest = Math.min(...parts.map((part) => part.speaks))
  const speaks = Math.max(lowest, log)
  const by = parts.filter((part) => part.speaks === speaks).flatMap((part) => part.by ?? [])
  return { log, speaks, ...(by.length === 0 ? {} : { by: [...new Set(by)].slice(0, maxNamed) }) }
}

/** Why two trees cannot share a log, worded to be correct on either side; undefined if they can. */
export function whyApart(one: TreeLevels, other: TreeLevels): string | undefined {
  if (other.speaks < one.log) return whyTooOld(one.log, other)
  return one.speaks < other.log ? whyTooOld(other.log, one) : undefined
}

/** The error message for servers that are too old for a log of this level. */
export function whyTooOld(level: number, { speaks, by = [] }: TreeLevels): string {
  const who = by.length === 0 ? 'some servers' : by.join(', ')
  const speak = by.length === 1 ? 'speaks' : 'speak'
  return `a log at level ${level} cannot go to ${who}, which ${speak} level ${speaks} only: install a newer version of JWP there`
}
