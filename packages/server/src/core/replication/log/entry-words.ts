/** What an entry of the log says, in a few words: for people. Never what a secret is checked by. */
import {
  accessBodyShape,
  accountBodyShape,
  levelBodyShape,
  MalformedMessage,
  visibleText,
  type AccountBody,
  type LogEntry,
  type Platform,
} from '@jwp/protocol'

/** Of a body that is told as it stands, in characters. */
const longest = 200

export interface OperatorDeed {
  /** The operator, as it called itself. */
  readonly by: string
  readonly says: string
}

type Said = Pick<LogEntry, 'kind' | 'body'>

/** Undefined: no operator has said this, or it says nothing. */
export function operatorDeedIn(
  entry: Said,
  platform: Pick<Platform, 'decodeUtf8'>,
): OperatorDeed | undefined {
  const { kind, body } = entry
  if (kind !== 'access' && kind !== 'account' && kind !== 'level') return undefined
  try {
    const value: unknown = JSON.parse(platform.decodeUtf8(body))
    if (kind === 'access') {
      const { verdict, may, filter, who, by = '' } = accessBodyShape(value, kind)
      return { by, says: `${verdict === 'default' ? 'reset' : verdict} ${may} ${filter} --who ${who}` }
    }
    if (kind === 'level') {
      const { level, by = 'the root' } = levelBodyShape(value, kind)
      return { by, says: `level ${level}` }
    }
    const change = accountBodyShape(value, kind)
    // What is said again was said by an operator before, and users change their own secrets.
    if (change.by === undefined || ('first' in change && change.first !== undefined)) return undefined
    return { by: change.by, says: accountWords(change) }
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}

export function entryWords(entry: Said, platform: Pick<Platform, 'decodeUtf8'>): string {
  const { kind, body } = entry
  const deed = operatorDeedIn(entry, platform)
  if (deed !== undefined) return deed.says
  const text = platform.decodeUtf8(body)
  if (kind === 'activity') return shortened(activityIn(text))
  if (kind === 'register' || kind === 'account') return nameIn(text)
  return shortened(text)
}

const shortened = (text: string): string =>
  visibleText(text.length > longest ? `${text.slice(0, longest)}…` : text)

/** Without what servers have put around it. */
function activityIn(line: string): string {
  try {
    const { activity } = JSON.parse(line) as { readonly activity?: unknown }
    return JSON.stringify(activity) ?? ''
  } catch {
    return line.trimEnd()
  }
}

function accountWords(change: AccountBody): string {
  const { username } = change
  const because = (why: string | undefined): string => (why === undefined ? '' : `: ${why}`)
  switch (change.does) {
    case 'ban':
      return change.ban.isBanned ? `ban ${username}${because(change.ban.why)}` : `unban ${username}`
    case 'secret':
      return `passwd ${username}`
    case 'delete':
      return `delete ${username}`
    case 'kick':
      return `kick ${username}${because(change.why)}`
  }
}

/** All else in these bodies is about secrets. */
function nameIn(text: string): string {
  try {
    const { username } = JSON.parse(text) as { readonly username?: unknown }
    return typeof username === 'string' ? visibleText(username) : ''
  } catch {
    return ''
  }
}
