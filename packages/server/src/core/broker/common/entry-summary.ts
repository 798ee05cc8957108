/** Short human-readable summaries of log entries. They never include password hashes. */
import {
  accessBodyShape,
  accountBodyShape,
  hasLimit,
  levelBodyShape,
  MalformedMessage,
  policyBodyShape,
  policyFlags,
  purgeBodyShape,
  record,
  text as textShape,
  visibleText,
  type AccountBody,
  type LogEntry,
  type Platform,
} from '@jwp/protocol'
import { shownRuleOf } from './stored-rules.js'
import { settingAt, settingText } from './stored-settings.js'

/** Maximum length of a quoted body, in characters. */
const maxQuotedLength = 200

export interface OperatorAction {
  /** The operator's self-reported name. */
  readonly by: string
  readonly says: string
}

const actionShape = record({ by: textShape(1_024), says: textShape(4_096) })

const operatorKinds: ReadonlySet<LogEntry['kind']> = new Set([
  'access',
  'rule',
  'account',
  'level',
  'policy',
  'purge',
])

/** Shown instead of an operator's name for changes that were republished after a partition healed. */
const afterMerge = 'a server that was cut off'

type EntryContent = Pick<LogEntry, 'kind' | 'body'>

/** Undefined if the entry is not an operator's action, or is malformed. */
export function operatorActionIn(
  entry: EntryContent,
  platform: Pick<Platform, 'decodeUtf8'>,
): OperatorAction | undefined {
  const { kind, body } = entry
  // A `barrier` entry with a body describes an operator's change that the following entries carry out. Older servers
  // ignore the body.
  if (kind === 'barrier' ? body.length === 0 : !operatorKinds.has(kind)) return undefined
  try {
    const value: unknown = JSON.parse(platform.decodeUtf8(body))
    if (kind === 'barrier') return actionShape(value, kind)
    if (kind === 'access' || kind === 'rule') {
      const { by = '', ...change } = accessBodyShape(value, kind)
      const setting = settingAt(change)
      if (setting !== undefined) return { by, says: settingText(setting, change.verdict) }
      const { verdict, may, filter, who } = shownRuleOf(change, change.verdict)
      return { by, says: `${verdict === 'default' ? 'reset' : verdict} ${may} ${filter} --who ${who}` }
    }
    if (kind === 'policy') {
      const { filter, limits, by = afterMerge } = policyBodyShape(value, kind)
      return {
        by,
        says: hasLimit(limits)
          ? `retention set ${filter} ${policyFlags(limits)}`
          : `retention remove ${filter}`,
      }
    }
    if (kind === 'purge') {
      const { filter, by = afterMerge } = purgeBodyShape(value, kind)
      return { by, says: `purge ${filter}` }
    }
    if (kind === 'level') {
      const { level, by = 'the root' } = levelBodyShape(value, kind)
      return { by, says: `level ${level}` }
    }
    const change = accountBodyShape(value, kind)
    // Skip republished changes, which an operator made earlier, and users' own password changes.
    if (change.by === undefined || ('first' in change && change.first !== undefined)) return undefined
    return { by: change.by, says: accountSummary(change) }
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}

export function entryWords(entry: EntryContent, platform: Pick<Platform, 'decodeUtf8'>): string {
  const { kind, body } = entry
  const action = operatorActionIn(entry, platform)
  if (action !== undefined) return action.says
  const text = platform.decodeUtf8(body)
  if (kind === 'activity') return shortened(activityIn(text))
  if (kind === 'register' || kind === 'account') return nameIn(text)
  return shortened(kind === 'retained' ? text.split('\n', 1)[0]! : text)
}

const shortened = (text: string): string =>
  visibleText(text.length > maxQuotedLength ? `${text.slice(0, maxQuotedLength)}…` : text)

/** Strips the envelope that servers add. */
function activityIn(line: string): string {
  try {
    const { activity } = JSON.parse(line) as { readonly activity?: unknown }
    return JSON.stringify(activity) ?? ''
  } catch {
    return line.trimEnd()
  }
}

function accountSummary(change: AccountBody): string {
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

/** Extracts only the user name, since the rest of these entry bodies is password data. */
function nameIn(text: string): string {
  try {
    const { username } = JSON.parse(text) as { readonly username?: unknown }
    return typeof username === 'string' ? visibleText(username) : ''
  } catch {
    return ''
  }
}
