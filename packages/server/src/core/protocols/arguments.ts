/** Validates the arguments that every protocol has: credentials, topics and filters. */
import {
  anonymous,
  maxFilters,
  maxSecretBytes,
  maxTokenBytes,
  maxUsernameBytes,
  utf8Length,
  whyNoFilter,
  whyNoTopic,
} from '@jwp/protocol'
import type { LoginCredentials } from '../broker/common/login-request.js'
import { InvalidCommand, RefusedMessage, type Decoded } from '../broker/common/invalid-command.js'

export type Fields = Readonly<Record<string, unknown>>

/** Reads the login credentials. A token or a certificate may supply the user name. @throws InvalidCommand */
export function credentialsOf(fields: Fields, hasCertificate = false): LoginCredentials {
  const given = tokenOf(fields)
  const username =
    (given !== undefined || hasCertificate) && isAbsent(fields['username']) ? '' : usernameOf(fields)
  const [secret, token] = username === anonymous ? [undefined, undefined] : [secretOf(fields), given]
  return { username, secret, token }
}

/** @throws InvalidCommand */
export function usernameOf(fields: Fields): string {
  const { username } = fields
  if (typeof username !== 'string' || username === '')
    throw new InvalidCommand('the received message did not contain a username')
  if (isLongerThan(username, maxUsernameBytes))
    throw new InvalidCommand(`a username has at most ${maxUsernameBytes} bytes`)
  return username
}

/** @throws InvalidCommand */
export const secretOf = ({ secret }: Fields): string | undefined =>
  optionalString(secret, 'secret', maxSecretBytes)

/** Reads the login token, which a client may send instead of a password. @throws InvalidCommand */
export const tokenOf = ({ token }: Fields): string | undefined =>
  optionalString(token, 'token', maxTokenBytes)

/** Absent, null and empty all give undefined. */
function optionalString(value: unknown, name: string, maxBytes: number): string | undefined {
  if (isAbsent(value)) return undefined
  if (typeof value !== 'string') throw new InvalidCommand(`the ${name} must be a string`)
  if (isLongerThan(value, maxBytes)) throw new InvalidCommand(`a ${name} has at most ${maxBytes} bytes`)
  return value
}

/** Validates a list of filters and removes duplicates. @throws InvalidCommand */
export function filtersOf(value: unknown, name: string): readonly string[] {
  if (!Array.isArray(value)) throw new InvalidCommand(`${name} must be an array of filters`)
  if (value.length > maxFilters) throw new InvalidCommand(`a client has at most ${maxFilters} filters`)
  for (const filter of value) {
    const whyNot = whyNoFilter(filter)
    if (whyNot !== undefined) throw new InvalidCommand(`${name}: ${whyNot}`)
  }
  return [...new Set(value as readonly string[])]
}

/** The message's topic, or undefined for a broadcast. @throws RefusedMessage */
export function topicOf({ topic }: Fields): string | undefined {
  if (topic === undefined || topic === null) return undefined
  const whyNot = whyNoTopic(topic)
  if (whyNot !== undefined) throw new RefusedMessage(`the activity was not published: ${whyNot}`, 'malformed')
  return topic as string
}

/** The retain flag. @throws RefusedMessage */
export function retainOf({ retain, topic }: Fields): boolean {
  if (retain === undefined || retain === null || retain === false) return false
  if (retain !== true)
    throw new RefusedMessage('the activity was not published: retain must be true or false', 'malformed')
  if (topic === undefined || topic === null)
    throw new RefusedMessage('the activity was not published: retain requires a topic', 'malformed')
  return true
}

/** Rejects huge strings by length alone: every character takes at least one byte. */
function isLongerThan(text: string, bytes: number): boolean {
  return text.length > bytes || utf8Length(text) > bytes
}

export function attempt<Input, Value>(decode: (input: Input) => Value, input: Input): Decoded<Value> {
  try {
    return decode(input)
  } catch (error) {
    return asInvalid(error)
  }
}

export function asInvalid(error: unknown): InvalidCommand {
  if (error instanceof InvalidCommand) return error
  throw error
}

const isAbsent = (value: unknown): boolean => value === undefined || value === null || value === ''
