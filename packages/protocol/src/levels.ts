/**
 * Levels: what kinds of entries the log of a network may hold. The log is end to end, so a server that does not know a
 * kind cannot take part, whatever its links speak. New kinds begin with a new level, and a network comes to that level
 * only when all of its servers know it.
 */
import type { EntryKind } from './entry.js'
import type { EntryRun } from './entry-run.js'
import { maxOperatorWordsLength, maxServerNameLength } from './limits.js'
import type { Platform } from './machine.js'
import { count, list, MalformedMessage, maybe, record, text, type Check } from './shape.js'

/** The newest level that this software speaks. Raise it with each release whose entries older ones would misread. */
export const newestLevel = 6

/**
 * The level with which entries of this kind begin.
 * - 1: what there was before there were levels.
 * - 2: `level`, `account`.
 * - 3: `cursor`, `policy`, `purge`, `retained`, `session`, `group`.
 * - 4: `rule`.
 * - 5 and 6: none, but new operations and fields in existing kinds.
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

/** Body of a `level` entry: from here on the log may hold what begins with this level. */
export interface LevelBody {
  readonly level: number
  /** The operator. Absent: the root has raised it by itself. */
  readonly by?: string | undefined
}

export const levelBodyShape: Check<LevelBody> = record({
  level: count,
  by: maybe(text(maxOperatorWordsLength)),
})

/** Who does not speak this level cannot read these entries. 1: everybody can. */
export function levelNeededBy(runs: readonly EntryRun[], platform: Pick<Platform, 'decodeUtf8'>): number {
  let needed = 1
  for (const run of runs) {
    needed = Math.max(needed, levelOfKind[run.kind])
    if (run.kind !== 'level') continue
    for (let k = 0; k < run.count; k++) needed = Math.max(needed, levelSaid(run.bodyAt(k), platform))
  }
  return needed
}

/** A body that is none says nothing, everywhere alike: the log itself must not depend on it. */
function levelSaid(body: Uint8Array, platform: Pick<Platform, 'decodeUtf8'>): number {
  try {
    return levelBodyShape(JSON.parse(platform.decodeUtf8(body)), 'level').level
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof SyntaxError) return 1
    throw error
  }
}

/** Of servers that keep a network from a level, so many are named. */
const maxNamed = 8

/** What a part of a network brings when it meets another one. */
export interface TreeLevels {
  /** Of its log: who does not speak this level cannot read it. */
  readonly log: number
  /** The newest level that all of its servers speak. */
  readonly speaks: number
  /** Names of some that speak no newer one; none where all speak the newest that is known there. */
  readonly by?: readonly string[] | undefined
  /** The lowest level spoken by any past or present server of the cluster. Absent: `speaks`, or the log is at that level. */
  readonly oldest?: number | undefined
}

export const treeLevelsShape: Check<TreeLevels> = record({
  log: count,
  speaks: count,
  by: maybe(list(text(maxServerNameLength), maxNamed)),
  oldest: maybe(count),
})

/**
 * What a neighbour says of itself, and those beyond it. Servers from before there were levels say nothing.
 * @param name is added where it is behind
 */
export function levelsOf(name: string, said: TreeLevels = { log: 1, speaks: 1 }): TreeLevels {
  return said.by !== undefined || said.speaks >= newestLevel ? said : { ...said, by: [name] }
}

/** What several parts of one network speak together: its log's level at least, since who does not speak that is sent away. */
export function levelsTogether(log: number, parts: readonly TreeLevels[]): TreeLevels {
  const lowest = Math.min(...parts.map((part) => part.speaks))
  const speaks = Math.max(lowest, log)
  const by = parts.filter((part) => part.speaks === speaks).flatMap((part) => part.by ?? [])
  return { log, speaks, ...(by.length === 0 ? {} : { by: [...new Set(by)].slice(0, maxNamed) }) }
}

/** Why these two cannot have one log, in words that are right at either of them; undefined: they can. */
export function whyApart(one: TreeLevels, other: TreeLevels): string | undefined {
  if (other.speaks < one.log) return whyTooOld(one.log, other)
  return one.speaks < other.log ? whyTooOld(other.log, one) : undefined
}

/** Why these servers cannot have a log of this level, in words. */
export function whyTooOld(level: number, { speaks, by = [] }: TreeLevels): string {
  const who = by.length === 0 ? 'some servers' : by.join(', ')
  const speak = by.length === 1 ? 'speaks' : 'speak'
  return `a log at level ${level} cannot go to ${who}, which ${speak} level ${speaks} only: install a newer version of JWP there`
}
