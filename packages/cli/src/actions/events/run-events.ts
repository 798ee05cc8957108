/** `jwp events`: prints the servers' recent events, and optionally follows new ones. */
import { setMaxListeners } from 'node:events'
import { visibleJson, visibleText } from '@jwp/protocol'
import {
  operatorTarget,
  type TargetOptions,
  type OperatorTarget,
} from '../../shared/access/ask-as-operator.js'
import { ClusterServers } from '../../shared/access/cluster-servers.js'
import { findServer } from '../../shared/access/find-server.js'
import { readJsonLines } from '../../shared/access/json-lines.js'
import { isRefusal, operatorStream } from '../../shared/access/operator-answer.js'
import { endRequests } from '../../shared/run/end-request.js'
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
  const findTargets = await targetFinder(settings)
  const targets = await findTargets()
  const recent = await lastOfAll(targets, settings.last)
  const deduplicator = new EventDeduplicator()
  const all = recent.sort((a, b) => Date.parse(a.timestamp) - Date.parse(b.timestamp))
  for (const event of all) deduplicator.isNew(event)
  for (const event of all.slice(Math.max(0, all.length - settings.last))) printEvent(event)
  if (!settings.follow) return
  await follow(findTargets, targets, (event) => {
    if (deduplicator.isNew(event)) printEvent(event)
  })
}

/** @throws CliFailure */
type FindTargets = (signal?: AbortSignal) => Promise<readonly OperatorTarget[]>

/** @throws CliFailure */
async function targetFinder(settings: EventsSettings): Promise<FindTargets> {
  if (settings.server === undefined) {
    const cluster = new ClusterServers(settings, elsewhere)
    return async (signal) => {
      const { servers, silent } = await cluster.list(signal)
      // Only the first call has no signal.
      if (signal === undefined)
        for (const { endpoint, reason } of silent)
          warnUnreadable(`${endpoint.hostname}:${endpoint.port}`, reason)
      return servers.map(({ target }) => target)
    }
  }
  const target = await findServer(settings)
  // Look the token up again, because a server without a configured token generates a new one at each start.
  return () =>
    Promise.resolve().then(() => [
      { ...target, ...operatorTarget({ ...target, token: settings.token }, elsewhere) },
    ])
}

/**
 * Fetches each server's recent events, skipping servers that are unreachable.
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
    warnUnreadable(key, failure.message)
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
  findTargets: FindTargets,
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
      else warnUnreadable(key, failure.message)
    })
    followed.delete(key)
  }
  while (!signal.aborted) {
    for (const place of known) if (!followed.has(keyOf(place))) void followOne(place)
    await requests.pause(lookEveryMs)
    if (!signal.aborted) known = await findTargets(signal).catch(() => known)
  }
  requests.ignore()
  if (isRefusal(signal.reason)) throw signal.reason
}

const keyOf = ({ host, port, relayTo }: OperatorTarget): string => relayTo ?? `${host}:${port}`

function warnUnreadable(key: string, reason: string): void {
  process.stderr.write(`${visibleText(`cannot read events from ${key}: ${reason}`)}\n`)
}

const formatEvent = ({ timestamp, server, message }: EventLine): string =>
  visibleText(`${timestamp.slice(11, 23)}  ${server}  ${message}`)
