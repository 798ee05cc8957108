/** A reference model of the ACLs on `room/` topics, derived from the log alone, without the servers' ACL table. */
import type { LogShadow, ShadowLog } from './log-shadow.js'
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

/** The ACLs that apply to anonymous subscribers. */
export class RoomRules {
  /** The indexes of the messages that anonymous subscribers must not get. */
  readonly forbiddenAt = new Set<number>()
  /** For each ACL change, oldest first: its index, and all changes up to it. */
  readonly #stages: { readonly index: number; readonly changes: readonly Change[] }[] = []

  readonly #entries: ShadowLog['entries']
  /** The ACL changes at positions that a merge has abandoned. */
  readonly #abandoned: LogShadow['accessChanges']

  constructor({ entries }: ShadowLog, everLogged: LogShadow['accessChanges'] = []) {
    this.#entries = entries
    this.#abandoned = everLogged.filter(([index, { epoch }]) => entries[index - 1]?.epoch !== epoch)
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
   * The ACL verdict for a topic over the indexes `from` to `to`. A server replays history under its currently applied
   * ACLs, and the checker knows its applied index only within such a range.
   */
  verdictWithin(topic: string, from: number, to: number): 'allowed' | 'forbidden' | 'changed' {
    const first = this.isForbidden(topic, from)
    const hasChanged = this.#stages.some(
      ({ index, changes }) => index > from && index <= to && isForbidden(topic, changes) !== first,
    )
    return hasChanged ? 'changed' : first ? 'forbidden' : 'allowed'
  }

  /** Whether the term of the message at `from` denied its topic by the index `to`, on a branch that was abandoned. */
  wasDeniedApart(from: number, to: number): boolean {
    const { topic, epoch } = this.#entries[from - 1]!
    return this.#abandoned.some(([index, entry]) => {
      if (entry.epoch !== epoch || index <= from || index > to) return false
      const said = jsonOf(entry.body) as Change & { readonly may: string }
      return said.may === 'subscribe' && isForbidden(topic!, [{ ...said, knows: [] }])
    })
  }

  /** Whether the ACLs at this index deny the topic, for both new and replayed messages. */
  isForbidden(topic: string, index: number): boolean {
    const stage = this.#stages.findLast((each) => each.index <= index)
    return stage !== undefined && isForbidden(topic, stage.changes)
  }
}

/** A change is in effect unless a later change to the same rule was made with knowledge of it. */
function isForbidden(topic: string, changes: readonly Change[]): boolean {
  return changes.some(
    (change) =>
      change.verdict === 'deny' &&
      (change.who === 'everyone' || change.who === 'anonymous') &&
      // The subscribers have no username or client id, so a `{user}` or `{client}` in a deny rule matches any topic
      // level.
      (change.filter.replace(/^\{\w+\}/, 'room') === topic || change.filter === 'room/+') &&
      !changes.some(
        ({ rule, knows }) =>
          rule === change.rule && knows.some(([by, n]) => by === change.publisher && n >= change.n),
      ),
  )
}
