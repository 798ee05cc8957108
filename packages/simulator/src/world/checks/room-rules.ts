/** Who may read rooms, worked out from the log alone, change by change, without the table that servers keep. */
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

interface Change {
  readonly publisher: string
  readonly n: number
  readonly rule: string
  readonly who: string
  readonly filter: string
  readonly verdict: string
  readonly knows: readonly (readonly [string, number])[]
}

/** For anonymous readers. */
export class RoomRules {
  /** Places of messages that they must not get. */
  readonly forbiddenAt = new Set<number>()
  /** What was forbidden from each change on, oldest first. */
  readonly #stages: { readonly index: number; readonly changes: readonly Change[] }[] = []

  constructor({ entries }: ShadowLog) {
    let changes: readonly Change[] = []
    for (const [k, { kind, topic, publisher, n, body }] of entries.entries()) {
      if (kind === 'access' || kind === 'rule') {
        const said = jsonOf(body) as Omit<Change, 'publisher' | 'n' | 'rule'> & {
          readonly may: string
        }
        if (said.may !== 'subscribe') continue
        changes = [...changes, { ...said, publisher, n, rule: `${said.who} ${said.filter}` }]
        this.#stages.push({ index: k + 1, changes })
      } else if (topic !== undefined && isForbidden(topic, changes)) this.forbiddenAt.add(k + 1)
    }
  }

  /**
   * What the ACLs say of a topic at every index from `from` to `to`. A server reads the past by the ACLs that it has
   * applied at that moment, and only such a range is known of them.
   */
  verdictWithin(topic: string, from: number, to: number): 'allowed' | 'forbidden' | 'changed' {
    const first = this.isForbidden(topic, from)
    const hasChanged = this.#stages.some(
      ({ index, changes }) => index > from && index <= to && isForbidden(topic, changes) !== first,
    )
    return hasChanged ? 'changed' : first ? 'forbidden' : 'allowed'
  }

  /** What is said there at this place, or was said before and is still shown there. */
  isForbidden(topic: string, index: number): boolean {
    const stage = this.#stages.findLast((each) => each.index <= index)
    return stage !== undefined && isForbidden(topic, stage.changes)
  }
}

/** A change stands unless somebody who knew it has changed the rule since. */
function isForbidden(topic: string, changes: readonly Change[]): boolean {
  return changes.some(
    (change) =>
      change.verdict === 'deny' &&
      (change.who === 'everyone' || change.who === 'anonymous') &&
      // The readers have neither a name nor a client id, so a placeholder denies every value.
      (change.filter.replace(/^\{\w+\}/, 'room') === topic || change.filter === 'room/+') &&
      !changes.some(
        ({ rule, knows }) =>
          rule === change.rule && knows.some(([by, n]) => by === change.publisher && n >= change.n),
      ),
  )
}
