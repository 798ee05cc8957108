/**
 * What a device with durable filters gets of the log before its login. Of the time when it was connected it is owed what
 * it chooses now, and of the time when it was not what its durable filters match; each of these holds from a place of its
 * own. Between two places where something of that changes lies a section, in which a topic is taken or is not.
 */
import { filterMatches, type DurableFilter, type LogIndex } from '@jwp/protocol'

export interface Owed {
  readonly durable: readonly DurableFilter[]
  /** Filters that LOGIN has named: of these it takes also what came before they were durable. */
  readonly asked: ReadonlySet<string>
  /** It was not connected: from after the one index to the other, rising. */
  readonly awayRanges: readonly (readonly [from: LogIndex, to: LogIndex])[]
  /** After this place it takes what it chooses. */
  readonly upTo: LogIndex
}

export interface OwedSection {
  readonly upTo: LogIndex
  /** It was not connected then: what is for everybody is not for it. */
  readonly isAway: boolean
  readonly takes: (topic: string) => boolean
}

/** @param chosen the client's filters now, durable ones included; @param after all up to here has been delivered */
export function owedSectionAfter(owed: Owed, after: LogIndex, chosen: Iterable<string>): OwedSection {
  const { durable, asked, awayRanges } = owed
  const isAway = awayRanges.some(([from, to]) => after >= from && after < to)
  const places = new Map(durable)
  const active = [...chosen].filter((filter) => {
    const place = places.get(filter)
    if (place !== undefined && after >= place) return true
    return !isAway && (place === undefined || asked.has(filter))
  })
  const answers = new Map<string, boolean>()
  return {
    upTo: Math.min(owed.upTo, ...[...places.values(), ...awayRanges.flat()].filter((place) => place > after)),
    isAway,
    takes: (topic) => {
      let answer = answers.get(topic)
      if (answer === undefined)
        answers.set(topic, (answer = active.some((filter) => filterMatches(filter, topic))))
      return answer
    },
  }
}

/** The log was cut after `end`: of what comes there instead it takes what it chooses. */
export function cutOwed({ durable, asked, awayRanges, upTo }: Owed, end: LogIndex): Owed {
  return {
    durable: durable.map(([filter, after]) => [filter, Math.min(after, end)] as const),
    asked,
    awayRanges: awayRanges
      .filter(([from]) => from < end)
      .map(([from, to]) => [from, Math.min(to, end)] as const),
    upTo: Math.min(upTo, end),
  }
}
