/** Validates options before they are used. Each error message names the invalid option. */
import type { ClientTls } from './client-tls.js'
import {
  ackLevels,
  anonymous,
  consumeLimits,
  maxFilters,
  maxHistoryLimit,
  whyNoDevice,
  whyNoFilter,
  whyNoGroupName,
  whyNoTopic,
} from '@jwp/protocol'
import { defaultClientLimits } from '@jwp/client/core'
import { parseCursor, roomLimits, whyNoExpiry, whyNoRoom } from '@jwp/protocol/internal'
import type { ConnectOptions } from './connect-options.js'
import type { ConsumeOptions } from './consume-options.js'
import { BadOption } from './errors.js'
import type { HistoryOptions } from './history-options.js'
import type { RegisterOptions } from './register-options.js'
import type { SubscribeOptions } from './subscribe-options.js'
import { shown } from './shown.js'

/** The furthest that a date can be from 1970. */
const maxUnixMs = 8.64e15

const year10000UnixMs = 253_402_300_800_000

/** Throws if the value is invalid. Not called for omitted options. */
type Check = (value: unknown, option: string) => void

type Checks<Options> = Readonly<Record<keyof Options, Check>>

/** @throws BadOption */
export const checkConnectOptions = (options: unknown): void =>
  checkAll('connect', { servers: ['localhost:3781'] }, connectChecks, options)

/** @throws BadOption */
export const checkRegisterOptions = (options: unknown): void => {
  const example = { servers: ['localhost:3781'], username: 'aaron', secret: '...' }
  checkAll('register', example, registerChecks, options)
  for (const option of ['username', 'secret'] as const)
    if ((options as Partial<RegisterOptions>)[option] === undefined)
      throw new BadOption(`register requires a ${option}: register(${shown(example)})`)
}

/** @throws BadOption */
export const checkSendOptions = (options: unknown): void => {
  checkAll('send', { withinMs: 5_000 }, { topic: topicName, ...sendChecks }, options)
  checkCondition(options)
  const { topic, retain, expirySeconds } = options as Record<string, unknown>
  // An unset variable must not turn a private message into a broadcast.
  if (topic === undefined && 'topic' in options)
    throw new BadOption('send: the topic is undefined; to broadcast to all clients, leave the option out')
  if (retain === true && topic === undefined)
    throw new BadOption(`retain requires a topic: send(activity, ${shown({ topic: 'lamp', retain: true })})`)
  if (expirySeconds !== undefined && topic === undefined)
    throw new BadOption('expirySeconds requires a topic')
}

/** @throws BadOption */
export function checkRawOptions(topic: unknown, options: unknown): void {
  topicName(topic, 'sendRaw')
  checkAll('sendRaw', { withinMs: 5_000 }, sendChecks, options)
  checkCondition(options)
}

function checkCondition(options: { readonly retain?: unknown; readonly ifLast?: unknown }): void {
  if (!('ifLast' in options)) return
  // An undefined cursor must not turn a compare-and-set into a plain write.
  condition(options.ifLast, 'ifLast')
  if (options.retain !== true) throw new BadOption('ifLast requires a topic and retain: true')
}

/** @throws BadOption */
export function checkRetainedRead(topic: unknown, options: unknown): void {
  topicName(topic, 'retained')
  checkAll('retained', {}, { signal }, options)
}

/** @throws BadOption */
export function checkRequestOptions(topic: unknown, options: unknown): void {
  topicName(topic, 'topic')
  checkAll('request', { withinMs: 5_000 }, { withinMs: milliseconds, ...propertyChecks }, options)
}

/** @throws BadOption */
export const checkCloseOptions = (options: unknown): void =>
  checkAll('close', { withinMs: 5_000 }, { now: flag, withinMs: milliseconds }, options)

/** @throws BadOption */
export function checkSecrets(oldSecret: unknown, newSecret: unknown): void {
  filledText(oldSecret, 'the old secret')
  filledText(newSecret, 'the new secret')
}

/**
 * @returns whether the subscription is durable
 * @throws BadOption
 */
export function checkSubscribeOptions(
  options: SubscribeOptions,
  username: string,
  device: string | undefined,
): boolean {
  checkAll(
    'subscribe',
    { from: { last: 10 } },
    { durable: flag, from: replayStart, removals: flag, signal },
    options,
  )
  if (options.durable !== true) return false
  if (username === anonymous || device === undefined)
    throw new BadOption(
      `a durable subscription requires a user and a device: connect(${shown({ username: 'aaron', secret: '...', device: 'phone' })})`,
    )
  return true
}

/** @returns the filters, each once. @throws BadOption */
export function checkHistory(filters: unknown, options: HistoryOptions): readonly string[] {
  const checks = { before: historyBound, after: historyBound, limit: pageLimit, broadcasts: flag, signal }
  checkAll<HistoryOptions>('history', { limit: 20 }, checks, options)
  if (options.before !== undefined && options.after !== undefined)
    throw new BadOption('history takes before or after, not both')
  const isOnlyBroadcasts = options.broadcasts === true && Array.isArray(filters) && filters.length === 0
  return isOnlyBroadcasts ? [] : checkFilters(filters, new Map(), 'history')
}

/** @throws BadOption */
export function checkConsume(call: string, filter: unknown, options: unknown, handler: unknown): void {
  const whyNot = whyNoFilter(filter)
  if (whyNot !== undefined) throw new BadOption(`${call}: invalid filter ${shown(filter)}: ${whyNot}`)
  checkAll(call, { group: 'mailer' }, consumeChecks, options)
  const whyNoName = whyNoGroupName(options.group)
  if (whyNoName !== undefined)
    throw new BadOption(`${call}: invalid group ${shown(options.group)}: ${whyNoName}`)
  if (typeof handler !== 'function')
    throw new BadOption(`${call}: the handler must be a function, not ${shown(handler)}`)
}

/** @param others how many filters and other rooms the connection has. @throws BadOption */
export function checkRoom(topic: unknown, options: unknown, others: number): void {
  const whyNot = whyNoRoom(topic)
  if (whyNot !== undefined) throw new BadOption(`presence: invalid topic ${shown(topic)}: ${whyNot}`)
  const { max } = roomLimits.graceMs
  const graceMs: Check = (value) => {
    if (!Number.isInteger(value) || (value as number) < 0 || (value as number) > max)
      throw new BadOption(`graceMs must be a whole number from 0 to ${max}, not ${shown(value)}`)
  }
  checkAll('presence', { graceMs: 10_000 }, { graceMs, signal }, options)
  if (others >= maxFilters)
    throw new BadOption(`presence: a connection has at most ${maxFilters} filters and rooms`)
}

/**
 * @param others the connection's existing filters
 * @returns the filters without duplicates
 * @throws BadOption
 */
export function checkFilters(
  filters: unknown,
  others: ReadonlyMap<string, unknown>,
  call = 'subscribe',
  rooms = 0,
): readonly string[] {
  const list: readonly unknown[] = Array.isArray(filters) ? filters : [filters]
  if (list.length === 0) throw new BadOption(`${call} needs a filter, such as ${call}('team/#')`)
  for (const filter of list) {
    const whyNot = whyNoFilter(filter)
    if (whyNot !== undefined) throw new BadOption(`${call}: invalid filter ${shown(filter)}: ${whyNot}`)
  }
  const chosen = [...new Set(list as readonly string[])]
  if (rooms + others.size + chosen.filter((filter) => !others.has(filter)).length > maxFilters)
    throw new BadOption(`${call}: a connection has at most ${maxFilters} filters`)
  return chosen
}

function checkAll<Options>(
  call: string,
  example: object,
  checks: Checks<Options>,
  options: unknown,
): asserts options is Options {
  if (!isObject(options))
    throw new BadOption(`${call} takes an options object, such as ${shown(example)}, not ${shown(options)}`)
  for (const [option, value] of Object.entries(options)) {
    const check = Object.hasOwn(checks, option) ? checks[option as keyof Options] : undefined
    if (check === undefined)
      throw new BadOption(`${call} has no option ${option}; it has ${Object.keys(checks).join(', ')}`)
    if (value !== undefined) check(value, option)
  }
}

const text: Check = (value, option) => {
  if (typeof value !== 'string') throw new BadOption(`${option} must be a string, not ${shown(value)}`)
}

const filledText: Check = (value, option) => {
  text(value, option)
  if (value === '') throw new BadOption(`${option} is empty`)
}

const textOrFunction: Check = (value, option) => {
  if (typeof value !== 'function') text(value, option)
}

const flag: Check = (value, option) => {
  if (typeof value !== 'boolean') throw new BadOption(`${option} must be true or false, not ${shown(value)}`)
}

const milliseconds: Check = (value, option) => {
  if (typeof value !== 'number' || !(value >= 0))
    throw new BadOption(`${option} must be a number of milliseconds, 0 or more, not ${shown(value)}`)
}

const topicName: Check = (value, option) => {
  const whyNot = whyNoTopic(value)
  if (whyNot !== undefined) throw new BadOption(`${option}: invalid topic ${shown(value)}: ${whyNot}`)
}

const userProperties: Check = (value, option) => {
  // A Map or Headers has no enumerable entries, so its values would be dropped without an error.
  if (!isObject(value) || Symbol.iterator in value)
    throw new BadOption(`${option} must be a plain object, such as ${shown({ unit: 'K' })}`)
  for (const [name, values] of Object.entries(value))
    for (const each of [values].flat()) text(each, `${option}[${shown(name)}]`)
}

const propertyChecks = { contentType: text, userProperties }

const deviceName: Check = (value, option) => {
  filledText(value, option)
  const whyNot = whyNoDevice(value)
  if (whyNot !== undefined) throw new BadOption(`${option}: ${whyNot}`)
}

const isCursor = (value: unknown): boolean => typeof value === 'string' && parseCursor(value) !== undefined

const condition: Check = (value, option) => {
  if (value !== null && !isCursor(value))
    throw new BadOption(`${option} must be a message's cursor, or null for none, not ${shown(value)}`)
}

const expirySeconds: Check = (value, option) => {
  const whyNot = whyNoExpiry(value)
  if (whyNot !== undefined) throw new BadOption(`${option} ${whyNot}, not ${shown(value)}`)
}

const sendChecks = {
  retain: flag,
  ifLast: condition,
  withinMs: milliseconds,
  ...propertyChecks,
  expirySeconds,
}

const replayStart: Check = (value, option) => {
  const start = isObject(value) ? value : {}
  const { last, time, epoch, index, cursor } = start
  const unixMs = time instanceof Date ? time.getTime() : time
  const isStart =
    'last' in start
      ? Number.isSafeInteger(last) && (last as number) >= 1
      : 'epoch' in start
        ? typeof epoch === 'string' && Number.isSafeInteger(index) && (index as number) >= 0
        : 'cursor' in start
          ? isCursor(cursor)
          : typeof unixMs === 'number' && Math.abs(unixMs) <= maxUnixMs
  if (!isStart)
    throw new BadOption(
      `${option} must be { last: 10 }, { time }, { cursor } or { epoch, index }, not ${shown(value)}`,
    )
}

const historyBound: Check = (value, option) => {
  const bound = value instanceof Date ? value.getTime() : value
  const mayBeCursor = typeof bound === 'string' && /^[a-z][\w.-]{0,255}$/.test(bound)
  if (!mayBeCursor && !(typeof bound === 'number' && Math.abs(bound) <= maxUnixMs))
    throw new BadOption(`${option} must be a cursor, a Date or Unix milliseconds, not ${shown(value)}`)
  if (option === 'after' && typeof bound === 'number' && bound > year10000UnixMs)
    throw new BadOption(`${option}: ${bound} is a timestamp rather than a time: pass the message's cursor`)
}

const pageLimit: Check = (value, option) => {
  wholeNumber(value, option)
  if ((value as number) > maxHistoryLimit)
    throw new BadOption(`${option} must be at most ${maxHistoryLimit}, not ${shown(value)}`)
}

const atLeastOne: Check = (value, option) => {
  if (typeof value !== 'number' || !(value >= 1))
    throw new BadOption(`${option} must be a number, 1 or more, not ${shown(value)}`)
}

const wholeNumber: Check = (value, option) => {
  if (!Number.isSafeInteger(value) || (value as number) < 1)
    throw new BadOption(`${option} must be an integer, 1 or more, not ${shown(value)}`)
}

const ackLevel: Check = (value, option) => {
  if (!ackLevels.some((level) => level === value))
    throw new BadOption(`${option} must be one of ${ackLevels.join(', ')}, not ${shown(value)}`)
}

const signal: Check = (value, option) => {
  if (!isObject(value) || typeof value['aborted'] !== 'boolean')
    throw new BadOption(`${option} must be an AbortSignal, not ${shown(value)}`)
}

const isPem = (value: unknown): boolean => typeof value === 'string' || value instanceof Uint8Array

const tlsFiles: Check = (value, option) => {
  if (!isObject(value)) throw new BadOption(`${option} must be an object: { ca } or {}, not ${shown(value)}`)
  for (const [name, pem] of Object.entries(value)) {
    if (!['ca', 'cert', 'key'].includes(name))
      throw new BadOption(`${option} has no option ${name}; it has ca, cert, key`)
    const isList = name === 'ca' && Array.isArray(pem) && pem.length > 0
    if (pem !== undefined && !(isList ? pem : [pem]).every(isPem))
      throw new BadOption(
        name === 'key'
          ? `${option}.key must be a PEM key`
          : `${option}.${name} must be a PEM certificate, not ${shown(pem)}`,
      )
    if (name !== 'ca' && (pem as { length: number } | undefined)?.length === 0)
      throw new BadOption(`${option}.${name} is empty`)
  }
  if ((value['cert'] === undefined) !== (value['key'] === undefined))
    throw new BadOption(`${option}.cert and ${option}.key must be given together`)
}

const tls: Check = (value, option) => {
  if (typeof value !== 'function') tlsFiles(value, option)
}

/** Calls the `tls` function. @throws BadOption for an invalid result, or what the function throws */
export async function tlsOf(source: () => ClientTls | Promise<ClientTls>): Promise<ClientTls> {
  const value = await source()
  tlsFiles(value, 'tls()')
  return value
}

const limits: Check = (value, option) => {
  if (!isObject(value)) throw new BadOption(`${option} must be an object of numbers, not ${shown(value)}`)
  for (const [name, amount] of Object.entries(value)) {
    if (!Object.hasOwn(defaultClientLimits, name))
      throw new BadOption(
        `${option} has no option ${name}; it has ${Object.keys(defaultClientLimits).join(', ')}`,
      )
    if (typeof amount !== 'number' || !(amount >= 0))
      throw new BadOption(`${option}.${name} must be a number, 0 or more, not ${shown(amount)}`)
  }
}

/** `endpointsFrom` validates the addresses. */
const servers: Check = () => undefined

const connectChecks: Checks<ConnectOptions> = {
  servers,
  username: filledText,
  secret: textOrFunction,
  token: textOrFunction,
  ackLevel,
  withinMs: milliseconds,
  signal,
  maxBuffered: atLeastOne,
  maxBufferedBytes: atLeastOne,
  tls,
  presence: flag,
  broadcasts: flag,
  device: deviceName,
  window: wholeNumber,
  resume: text,
  limits,
  discover: flag,
}

const within =
  ({ min, max }: { min: number; max: number }): Check =>
  (value, option) => {
    if (!Number.isInteger(value) || (value as number) < min || (value as number) > max)
      throw new BadOption(`${option} must be an integer from ${min} to ${max}, not ${shown(value)}`)
  }

const consumeChecks: Checks<ConsumeOptions> = {
  group: text,
  concurrency: within({ ...consumeLimits.concurrency, min: 1 }),
  maxAttempts: within(consumeLimits.maxAttempts),
  backoffMs: within(consumeLimits.backoffMs),
  leaseMs: within(consumeLimits.leaseMs),
}

const registerChecks: Checks<RegisterOptions> = {
  servers,
  username: filledText,
  secret: filledText,
  tls,
  withinMs: milliseconds,
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
