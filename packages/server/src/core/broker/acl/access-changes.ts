/** ACL changes by operators. Each is a log entry, and is answered once it is applied here. */
import {
  maxAccessRules,
  verdictOf,
  type AccessBody,
  type AccessKey,
  type AccessKind,
  type AccessRow,
  type Platform,
  type Verdict,
} from '@jwp/protocol'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Outbox } from '../../outbox.js'
import type { Permissions } from './permissions.js'

export interface AccessChange {
  readonly who: string
  readonly may: AccessKind
  readonly filter: string
  readonly verdict: Verdict
  /** The operator's self-declared name. */
  readonly by?: string | undefined
}

export interface AccessChangesNeeds {
  readonly permissions: Pick<Permissions, 'rowOf' | 'size'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly outbox: Pick<Outbox, 'push'>
}

export class AccessChanges {
  readonly #needs: AccessChangesNeeds

  constructor(needs: AccessChangesNeeds) {
    this.#needs = needs
  }

  /**
   * Republishes changes that a snapshot has replaced. Otherwise a denial made on our side of a partition, in entries
   * since dropped, would be lost silently.
   */
  keep(before: readonly AccessRow[]): void {
    const { ownEntries, platform } = this.#needs
    if (!before.some((row) => this.#isMissing(row))) return
    // The log after the snapshot may contain them, or changes that supersede them.
    ownEntries.publish('barrier', new Uint8Array(0), () => {
      for (const row of before.filter((each) => this.#isMissing(each))) {
        const { who, may, filter, knows } = row
        const body: AccessBody = {
          who,
          may,
          filter,
          verdict: verdictOf(row),
          knows,
          by: 'a server that was cut off',
        }
        ownEntries.publish('access', platform.encodeUtf8(JSON.stringify(body)))
      }
    })
  }

  #isMissing(row: AccessRow): boolean {
    const known = new Map(this.#needs.permissions.rowOf(row)?.knows)
    return row.heads.some(([by, n]) => (known.get(by) ?? 0) < n)
  }

  /** @param request the shell's request id, repeated in the answer */
  make(request: number, { who, may, filter, verdict, by }: AccessChange): void {
    const { permissions, ownEntries, platform, outbox } = this.#needs
    const key: AccessKey = { who, may, filter }
    const row = permissions.rowOf(key)
    if (row === undefined && permissions.size >= maxAccessRules) {
      const info = `the limit of ${maxAccessRules} ACL rules is reached: combine rules with wildcards`
      outbox.push({ type: 'answer-operator', request, info })
      return
    }
    const body: AccessBody = { ...key, verdict, knows: row?.knows ?? [], ...(by === undefined ? {} : { by }) }
    ownEntries.publish('access', platform.encodeUtf8(JSON.stringify(body)), (index) => {
      const holds = verdictOf(permissions.rowOf(key)!)
      // The operator may not know of the concurrent change.
      const info = `a concurrent, stricter change ("${holds}") won: repeat the command to override it`
      outbox.push({ type: 'answer-operator', request, ...(holds === verdict ? { index } : { info }) })
    })
  }
}
