/** `jwp events`: prints the servers' recent events, and optionally follows new ones. */
import { setMaxListeners } from 'node:events'
import { visibleJson, visibleText } from '@jwp/protocol'
import { allTargets } from '../access/all-targets.js'
import { operatorTarget, type TargetOptions, type OperatorTarget } from '../access/ask-as-operator.js'
import { findServer } from '../access/find-server.js'
import { readJsonLines } from '../access/json-lines.js'
import { isRefusal, operatorStream } from '../access/operator-answer.js'
import { CliFailure } from '../failure/cli-failure.js'
import { endRequests } from '../run/end-request.js'
import { EventDeduplicator, type EventLine } from './event-line.js'

export interface EventsSettings extends TargetOptions {
  /** The server to read from, or undefined for the whole cluster. */
  readonly server: string | undefined
  readonly follow: boolean
  readonly last: number
  readonly json: boolean
}

/** How often to look for servers that have joined. */
const lookEveryMs = 2_000
const elsewhere = 'jwp events -rh <host> -rp <port>'

/** @throws CliFailure when no server can be asked */
export async function runEvents(settings: EventsSettings): Promise<void> {
  const isJson = settings.json || !process.stdout.isTTY
  const printEvent = (event: EventLine): void => {
    process.stdout.write(`${isJson ? visibleJson(JSON.stringify(event)) : formatEvent(event)}\n`)
  }
  const targets = await targetsOf(settings)
  const recent = await lastOfAll(targets, settings.last)
  const deduplicator = new EventDeduplicator()
  const all = recent.sort((a, b) => Date.parse(a.timestamp) - Date.parse(b.timestamp))
  for (const event of all) deduplicator.isNew(event)
  for (const event of all.slice(Math.max(0, all.length - settings.last))) printEvent(event)
  if (!settings.follow) return
  await follow(settings, targets, (event) => {
    if (deduplicator.isNew(event)) printEvent(event)
  })
}

/** @throws CliFailure */
async function targetsOf(settings: EventsSettings): Promise<OperatorTarget[]> {
  if (settings.server !== undefined) return [await findServer({ ...settings, server: settings.server })]
  const named = await allTargets(operatorTarget(settings, elsewhere), settings)
  const targets = named.flatMap(({ place }) => (place instanceof CliFailure ? [] : [place]))
  const others = named.filter(({ place }) => place instanceof CliFailure).map(({ name }) => visibleText(name))
  if (others.length > 0) process.stderr.write(`skipped (operator token unknown): ${others.join(', ')}\n`)
  return targets
}

/**
 * Fetches each server's recent events, skipping servers that are too old or unreachable.
 * @throws CliFailure if all servers fail
 */
async function lastOfAll(targets: readonly OperatorTarget[], last: number): Promise<EventLine[]> {
  const events: EventLine[] = []
  const failures = new Map<string, Error>()
  const ask = (place: OperatorTarget): Promise<void> =>
    readEvents(place, `last=${last}`, (event) => events.push(event)).catch((failure: Error) => {
      failures.set(keyOf(place), failure)
    })
  await Promise.all(targets.map(ask))
  for (const [key, failure] of failures) {
    if (failures.size === targets.length) throw failure
    warnUnreadable(key, failure)
  }
  return events
}

/**
 * Reads one server's event stream until it ends.
 * @throws CliFailure if the stream cannot be opened
 */
async function readEvents(
  place: OperatorTarget,
  query: string,
  onEvent: (event: EventLine) => void,
  signal?: AbortSignal,
): Promise<void> {
  await readJsonLines(
    await operatorStream(place, `/server-events?${query}`, 'jwp events', { signal }),
    onEvent,
  )
}

/**
 * Follows all servers, including those that join or restart later.
 * @throws CliFailure once every server refuses the token
 */
async function follow(
  settings: EventsSettings,
  targets: readonly OperatorTarget[],
  onEvent: (event: EventLine) => void,
): Promise<void> {
  const requests = endRequests()
  const { signal } = requests
  // Each server's request adds an abort listener.
  setMaxListeners(0, signal)
  const followed = new Set<string>()
  const refusing = new Set<string>()
  let known = targets
  const followOne = async (place: OperatorTarget): Promise<void> => {
    const key = keyOf(place)
    followed.add(key)
    const handleEvent = (event: EventLine): void => {
      refusing.delete(key)
      onEvent(event)
    }
    await readEvents(place, 'follow=true', handleEvent, signal).catch((failure: unknown) => {
      if (!isRefusal(failure) || refusing.has(key)) return
      refusing.add(key)
      if (known.every((each) => refusing.has(keyOf(each)))) requests.end(failure)
      else warnUnreadable(key, failure)
    })
    followed.delete(key)
  }
  while (!signal.aborted) {
    for (const place of known) if (!followed.has(keyOf(place))) void followOne(place)
    await requests.pause(lookEveryMs)
    known = known.map((place) => withCurrentToken(place, settings))
    if (settings.server === undefined && !signal.aborted)
      known = await refreshTargets(settings, known, signal)
  }
  requests.ignore()
  if (isRefusal(signal.reason)) throw signal.reason
}

/** Looks the token up again, because a server without a configured token generates a new one at each start. */
function withCurrentToken(place: OperatorTarget, { token }: TargetOptions): OperatorTarget {
  try {
    return operatorTarget({ ...place, token }, elsewhere)
  } catch {
    return place
  }
}

/** Refreshes the server list from the first server that answers. Keeps the old list if none does. */
async function refreshTargets(
  settings: EventsSettings,
  before: readonly OperatorTarget[],
  signal: AbortSignal,
): Promise<readonly OperatorTarget[]> {
  for (const place of before) {
    const named = await allTargets(place, settings, signal).catch(() => undefined)
    if (named !== undefined) return named.flatMap(({ place }) => (place instanceof CliFailure ? [] : [place]))
  }
  return before
}

const keyOf = ({ host, port }: OperatorTarget): string => `${host}:${port}`

function warnUnreadable(key: string, { message }: Error): void {
  process.stderr.write(`${visibleText(`cannot read events from ${key}: ${message}`)}\n`)
}

const formatEvent = ({ timestamp, server, message }: EventLine): string =>
  visibleText(`${timestamp.slice(11, 23)}  ${server}  ${message}`)
