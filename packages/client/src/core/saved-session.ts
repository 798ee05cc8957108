/**
 * A session as a text that a program can keep beyond its own end: who we are to the network, how far we have read, and
 * which topics we take.
 */
import type { Lineage, PublisherId, SessionToken } from '@jwp/protocol'
import { filtersOf, lineageOf, type Fields } from './server-lines.js'

export interface Session {
  /** A client that shows it may continue the session. */
  readonly token: SessionToken
  readonly publisher: PublisherId
}

export interface SavedSession extends Session {
  /** Of the log, what the program has handled. */
  readonly lineage: Lineage
  readonly filters: readonly string[]
}

/** Others may save more, or less: a text of another version is none. */
const version = 1

export function textOfSession({ token, publisher, lineage, filters }: SavedSession): string {
  const fields = { jwpSession: version, token, publisher, lineage, filters }
  return JSON.stringify({ ...fields, checksum: checksumOf(fields) })
}

/** FNV-1a. A changed position would skip messages without a gap. */
function checksumOf({ token, publisher, lineage, filters }: Fields): number {
  let hash = 0x811c9dc5
  for (const character of JSON.stringify([token, publisher, lineage, filters]))
    hash = Math.imul(hash ^ character.codePointAt(0)!, 0x01000193)
  return hash >>> 0
}

/** Undefined: this is no such text. */
export function sessionFromText(text: string): SavedSession | undefined {
  const fields = fieldsIn(text)
  const { jwpSession, token, publisher, checksum } = fields
  // Older releases save none.
  if (checksum !== undefined && checksum !== checksumOf(fields)) return undefined
  const lineage = lineageOf(fields['lineage'])
  if (jwpSession !== version || lineage === undefined) return undefined
  if (typeof token !== 'string' || typeof publisher !== 'string') return undefined
  return { ...({ token, publisher } as Session), lineage, filters: filtersOf(fields) }
}

function fieldsIn(text: string): Fields {
  try {
    return (JSON.parse(text) ?? {}) as Fields
  } catch {
    return {}
  }
}
