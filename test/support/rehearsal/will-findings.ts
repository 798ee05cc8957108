/** Finds the rehearsal's false, missing, late and repeated wills. */
import { momentary, type Finding } from './findings.js'
import { inFlightMs, longestWaitMs, timestampAgeMs } from './limits.js'
import type { Seen } from './observations.js'
import type { Reach } from './reach.js'
import type { Connection, Timeline, Timelines } from './timelines.js'

/** The timestamp shows when the will was published, even if its watcher was away. */
const dateOf = ({ atMs, publishedMs }: Seen<'status'>): number => Math.min(atMs, publishedMs)

export function* willFindings(timelines: Timelines, reaches: readonly Reach[]): Generator<Finding> {
  const statuses = timelines.all('status')
  const watchers = [...new Set(statuses.map(({ client }) => timelines.of(client)))]
  const byDevice = Map.groupBy(statuses, ({ device }) => device)
  for (const device of timelines.clients.values()) {
    const own = byDevice.get(device.name) ?? []
    yield* falseWills(device, own, reaches)
    const byText = Map.groupBy(own, ({ text }) => text)
    for (const connection of device.connections)
      yield* miscountedWill(device, connection, byText.get(`offline ${connection.attempt}`) ?? [], watchers)
  }
}

/** A will is true only if its connection had broken by then, without DISCONNECT. */
function* falseWills(
  { name, connections }: Timeline,
  statuses: readonly Seen<'status'>[],
  reaches: readonly Reach[],
): Generator<Finding> {
  let online = 0
  for (const status of statuses) {
    const [word, number] = status.text.split(' ')
    // A will that arrives after a later connection's status reports that connection as offline.
    const attempt = Math.max(Number(number), online)
    if (word === 'online') online = attempt
    // Without a connection, the server has accepted an attempt whose CONNACK never arrived.
    const connection = connections.find((each) => each.attempt === attempt)
    if (word === 'online' || connection === undefined) continue
    const atMs = dateOf(status)
    const followsDisconnect = connection.isClean === true && connection.toMs <= atMs + inFlightMs
    const hasBroken = connection.workedMs <= atMs + inFlightMs && earliestEndMs(connection, reaches) <= atMs
    if (hasBroken && !followsDisconnect) continue
    const when = followsDisconnect ? 'after the DISCONNECT of' : 'during'
    const text = `got its will published ${when} its connection ${attempt}`
    yield { ...momentary('false will', { client: name, atMs }, text), connection, followsDisconnect }
  }
}

/** A client knows when it has ended a connection itself. Of any other end, it learns late. */
function earliestEndMs(connection: Connection, reaches: readonly Reach[]): number {
  const { toMs, isClean, lagMs = 0 } = connection
  const severing = reaches.filter((reach) => reach.severs(connection))
  if (isClean !== undefined && severing.length === 0) return toMs - timestampAgeMs
  const cutsMs = severing.flatMap(({ cutsConnections, fault }) => (cutsConnections ? [fault.fromMs] : []))
  return Math.min(toMs - lagMs - inFlightMs, ...cutsMs)
}

/** A connection that ends without DISCONNECT has its will published once, and soon. */
function* miscountedWill(
  device: Timeline,
  connection: Connection,
  wills: readonly Seen<'status'>[],
  watchers: readonly Timeline[],
): Generator<Finding> {
  const { client, attempt, hasWill, isClean, toMs } = connection
  const evidence = { device, connection, watchers }
  const what = `the will of its connection ${attempt}`
  for (const [, again] of Map.groupBy(wills, (each) => each.client).values())
    if (again !== undefined)
      yield {
        ...momentary('repeated will', { client, atMs: dateOf(again) }, `got ${what} published twice`),
        ...evidence,
      }
  if (hasWill !== true || isClean === true || toMs === Infinity) return
  if (wills.length === 0) {
    yield { ...momentary('missing will', { client, atMs: toMs }, `never got ${what} published`), ...evidence }
    return
  }
  const publishedMs = dateOf(wills[0]!)
  if (publishedMs - toMs > longestWaitMs.healthy)
    yield {
      kind: 'late will',
      text: `${client} got ${what} published ${publishedMs - toMs} ms after its end`,
      fromMs: toMs,
      toMs: publishedMs,
      ...evidence,
    }
}
