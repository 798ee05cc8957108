/** Validates and decodes the fields of client commands. */
import {
  ackLevels,
  asPublisherId,
  asSessionToken,
  fromBase64,
  maxHistoryLimit,
  maxHolderLength,
  versionRangeFrom,
  whyNoDevice,
  type VersionRange,
} from '@jwp/protocol'
import type { AckLevel, Activity, Epoch, Lineage, ReplayStart, Resume, SessionToken } from '@jwp/protocol'
import type { TopicChoice } from '../../broker/accounts/login-request.js'
import type { CommandOf, Message } from '../../broker/commands.js'
import { InvalidCommand, RefusedMessage } from '../../broker/invalid-command.js'
import { filtersOf, retainOf, secretOf, topicOf, type Fields } from '../arguments.js'

/** The range of a `Date`. */
const maxUnixMs = 8.64e15

export const hasCommand = (value: unknown): value is Fields & { readonly command: string } =>
  isObject(value) && typeof value['command'] === 'string'

/** @throws InvalidCommand */
export function newSecretOf({ newSecret }: Fields): string {
  const secret = secretOf({ secret: newSecret })
  if (secret === undefined) throw new InvalidCommand('the received message did not contain a newSecret')
  return secret
}

/** The client's protocol versions; the first by default. @throws InvalidCommand */
export function versionsOf(fields: Fields): VersionRange {
  const { versions } = fields
  if (versions === undefined || versions === null) return [1, 1]
  const range = versionRangeFrom(versions)
  if (range === undefined) throw new InvalidCommand('versions must be [oldest, newest]')
  return range
}

/** @throws InvalidCommand */
export function ackLevelOf(fields: Fields): AckLevel {
  const level = fields['ackLevel'] ?? 'logged'
  const known = ackLevels.find((name) => name === level)
  if (known === undefined) throw new InvalidCommand(`ackLevel must be one of ${ackLevels.join(', ')}`)
  return known
}

/**
 * The holder of the session; empty: the client does not say.
 * @throws InvalidCommand
 */
export function holderOf(fields: Fields): string {
  const holder = fields['holder'] ?? ''
  if (typeof holder !== 'string' || holder.length > maxHolderLength)
    throw new InvalidCommand(`holder must be a string of at most ${maxHolderLength} characters`)
  return holder
}

/** Undefined: the client does not request the positions of its earlier messages. @throws InvalidCommand */
export function placedUpToOf({ placedUpTo }: Fields): number | undefined {
  if (placedUpTo === undefined || placedUpTo === null) return undefined
  if (typeof placedUpTo !== 'number' || !Number.isSafeInteger(placedUpTo) || placedUpTo < 0)
    throw new InvalidCommand('placedUpTo must be an id, or 0')
  return placedUpTo
}

/** The subscription is to outlive the connection. @throws InvalidCommand */
export function isDurable({ durable }: Fields): boolean {
  if (durable !== undefined && durable !== null && typeof durable !== 'boolean')
    throw new InvalidCommand('durable must be true or false')
  return durable === true
}

/** The requested history; undefined: only retained messages. @throws InvalidCommand */
export function replayStartOf({ from }: Fields): ReplayStart | undefined {
  if (from === undefined || from === null) return undefined
  if (isObject(from)) {
    const { epoch, index, time, last } = from
    const place = typeof epoch === 'string' && isCount(index) ? { epoch: epoch as Epoch, index } : undefined
    if (last !== undefined && isCount(last) && last > 0) return { last, ...place }
    if (last === undefined && typeof time === 'number' && Math.abs(time) <= maxUnixMs)
      return { time, ...place }
    if (last === undefined && time === undefined && place !== undefined) return place
  }
  throw new InvalidCommand(
    'from must be {epoch, index}, {time} in Unix milliseconds, or {last} with a number of 1 or more',
  )
}

/** @throws InvalidCommand */
export function historyOf({ id, filters, broadcasts, before, after, limit }: Fields): CommandOf<'history'> {
  if (!isCount(id)) throw new InvalidCommand('the id of HISTORY must be a whole number, 0 or more')
  if (before !== undefined && after !== undefined)
    throw new InvalidCommand('HISTORY takes before or after, not both')
  if (limit !== undefined && !(isCount(limit) && limit >= 1 && limit <= maxHistoryLimit))
    throw new InvalidCommand(`limit must be a whole number from 1 to ${maxHistoryLimit}`)
  const boundOf = (value: unknown): string | number | undefined => {
    if (value === undefined || typeof value === 'string') return value
    if (typeof value === 'number' && Math.abs(value) <= maxUnixMs) return value
    throw new InvalidCommand('before and after must be a cursor, or a time in Unix milliseconds')
  }
  return {
    type: 'history',
    id,
    filters: filters === undefined ? [] : filtersOf(filters, 'filters'),
    broadcasts: broadcasts === true,
    before: boundOf(before),
    after: boundOf(after),
    limit,
  }
}

/** The positions of single durable filters in DELIVERED. @throws InvalidCommand */
export function cursorsOf({
  cursors,
}: Fields): readonly (readonly [filter: string, index: number, epoch?: unknown])[] {
  if (cursors === undefined || cursors === null) return []
  const isCursor = (value: unknown): value is [string, number] =>
    Array.isArray(value) && typeof value[0] === 'string' && isCount(value[1])
  if (!Array.isArray(cursors) || !cursors.every(isCursor))
    throw new InvalidCommand('cursors must be an array of [filter, index] or [filter, index, epoch]')
  if (cursors.length > 0)
    filtersOf(
      cursors.map(([filter]) => filter),
      'cursors',
    )
  return cursors
}

/** The optional request id of SUBSCRIBE. @throws InvalidCommand */
export function subscribeIdOf({ id }: Fields): number | undefined {
  if (id === undefined || id === null) return undefined
  if (!isCount(id)) throw new InvalidCommand('the id of SUBSCRIBE must be a whole number, 0 or more')
  return id
}

/** The device of the user that logs in; empty: the client does not say. @throws InvalidCommand */
export function deviceOf({ device }: Fields): string {
  if (device === undefined || device === null) return ''
  const whyNot = whyNoDevice(device)
  if (whyNot !== undefined) throw new InvalidCommand(whyNot)
  return device as string
}

/** The initial subscriptions of a client with `topics`. @throws InvalidCommand */
export function choiceOf({ subscribe, broadcasts, window }: Fields): TopicChoice {
  if (broadcasts !== undefined && broadcasts !== null && typeof broadcasts !== 'boolean')
    throw new InvalidCommand('broadcasts must be true or false')
  const filters = subscribe === undefined || subscribe === null ? [] : filtersOf(subscribe, 'subscribe')
  return { filters, broadcasts: broadcasts ?? true, window: windowOf(window) }
}

function windowOf(window: unknown): number | undefined {
  if (window === undefined || window === null) return undefined
  if (typeof window !== 'number' || !Number.isSafeInteger(window) || window < 1)
    throw new InvalidCommand('window must be a number of lines: 1 or more')
  return window
}

/** @throws InvalidCommand */
export function resumeOf(fields: Fields): Resume | undefined {
  const resume = fields['resume']
  if (resume === undefined || resume === null) return undefined
  if (!isObject(resume)) throw new InvalidCommand('resume must be an object')
  const { session, publisher, lineage } = resume
  if (typeof session !== 'string' || !/^[0-9a-f]{32}$/.test(session))
    throw new InvalidCommand('resume.session must be 32 hex digits')
  if (typeof publisher !== 'string' || publisher.length > 128)
    throw new InvalidCommand('resume.publisher must be a short string')
  return {
    session: asSessionToken(session) satisfies SessionToken,
    publisher: asPublisherId(publisher),
    lineage: lineageOf(lineage),
  }
}

/** @throws InvalidCommand */
export function activityOf(fields: Fields): Activity {
  const { activity } = fields
  if (!isObject(activity)) throw new InvalidCommand('the received message did not contain an activity object')
  return activity
}

/** @throws InvalidCommand */
export function rawMessageOf(fields: Fields): Message {
  const { base64 } = fields
  if (typeof base64 !== 'string' || base64.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(base64))
    throw new RefusedMessage('the payload must be given in base64, with padding', 'malformed')
  return { payload: fromBase64(base64), isRaw: true, topic: topicOf(fields), isRetained: retainOf(fields) }
}

export const idOf = ({ id }: Fields): number | undefined => (isCount(id) && id > 0 ? id : undefined)

function lineageOf(value: unknown): Lineage | undefined {
  if (value === undefined || value === null) return undefined
  if (!Array.isArray(value) || value.length > 100_000)
    throw new InvalidCommand('resume.lineage must be an array')
  let before = 0
  return value.map((pair: unknown) => {
    if (
      !Array.isArray(pair) ||
      typeof pair[0] !== 'string' ||
      !Number.isSafeInteger(pair[1]) ||
      (pair[1] as number) <= before
    ) {
      throw new InvalidCommand('resume.lineage must hold [epoch, index] pairs with rising indexes')
    }
    before = pair[1] as number
    return [pair[0] as Epoch, before] as const
  })
}

export const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
