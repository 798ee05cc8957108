/** Finds the rehearsal's wrong retained values, banned and purged messages, and dropped and stranded clients. */
import { momentary, type Finding } from './findings.js'
import { inFlightMs } from './limits.js'
import type { Seen } from './observations.js'
import { isCommitted, nameOf, type Timelines } from './timelines.js'

export function* stateFindings(timelines: Timelines): Generator<Finding> {
  for (const each of timelines.all('failure')) yield momentary('failure', each, each.info)
  for (const each of timelines.all('retained')) yield* wrongValues('wrong retained value', timelines, each)
  for (const shown of Map.groupBy(timelines.all('shown'), ({ client }) => client).values()) {
    const values = Object.fromEntries(shown.map(({ topic, text }) => [topic, text]))
    yield* wrongValues('wrong last view', timelines, { ...shown.at(-1)!, values })
    yield* staleValues(timelines, shown)
  }
  yield* unwantedMessages(timelines)
  for (const each of timelines.inventions)
    yield momentary('failure', each, `got a message that nobody sent: ${JSON.stringify(each)}`)
  yield* dropped(timelines)
  yield* stranded(timelines)
}

/** A new subscription gets the newest value that had been acknowledged when its connection began, or a later one. */
function* staleValues(timelines: Timelines, shown: readonly Seen<'shown'>[]): Generator<Finding> {
  for (const each of shown.filter(({ isRetained }) => isRetained)) {
    const got = timelines.messageOf(each.text)
    const reader = timelines.of(each.client)
    const connection = reader.connectionAt(each.atMs)
    if (got === undefined || connection === undefined) continue
    const message = timelines.streams
      .get(got.stream)!
      .findLast(({ acknowledgedMs = Infinity }) => acknowledgedMs < connection.fromMs)
    if (message === undefined || message.n <= got.n) continue
    const text = `got ${nameOf(got)} as the retained value, after #${message.n} was acknowledged`
    yield { ...momentary('stale retained value', each, text), reader, connection, message }
  }
}

/** All devices are awake at the end, and one-shot publishers have sent DISCONNECT, so none may show as offline. */
function* wrongValues(
  kind: 'wrong retained value' | 'wrong last view',
  { clients, streams }: Timelines,
  read: Pick<Seen<'retained'>, 'client' | 'atMs' | 'values'>,
): Generator<Finding> {
  for (const [stream, messages] of streams) {
    const [prefix, device] = stream.split('/') as [string, string]
    if (prefix !== 'state') continue
    // An abandoned message that nobody has got may or may not have been published.
    const last = messages.findLastIndex((each) => each.abandonedMs === undefined || isCommitted(each))
    const states = messages.slice(Math.max(0, last)).map(({ n }) => `${stream} ${n}`)
    const expected = {
      state: states.find((text) => text === read.values[`dev/${device}/state`]) ?? states[0]!,
      status: `online ${clients.get(device)!.connections.at(-1)?.attempt}`,
    }
    for (const [leaf, text] of Object.entries(expected)) {
      const value = read.values[`dev/${device}/${leaf}`]
      if (value !== text)
        yield momentary(kind, read, `has "${value ?? ''}" as the ${leaf} of ${device}, not "${text}"`)
    }
  }
}

/** Nobody may get what a user has sent while banned, and no server may still store what was purged. */
function* unwantedMessages(timelines: Timelines): Generator<Finding> {
  const { observations, streams } = timelines
  const bans = observations.filter(({ saw }) => saw === 'banned' || saw === 'unbanning')
  const purges = timelines.all('purged')
  for (const each of observations) {
    if (each.saw !== 'unwanted') continue
    const message = streams.get(each.stream)?.[each.n - 1]
    // Its publisher has not written down its latest messages yet.
    if (message === undefined) continue
    const { sentMs, acknowledgedMs = Infinity } = message
    const ban = bans.findLast(({ atMs }) => atMs <= sentMs)
    // The user's server may apply the ban a little later than the operator's.
    if (ban?.saw === 'banned' && sentMs > ban.atMs + inFlightMs / 2)
      yield {
        ...momentary(
          'banned message',
          each,
          `got ${nameOf(message)}, sent ${sentMs - ban.atMs} ms after the ban`,
        ),
        reader: timelines.of(each.client),
        isStored: each.isStored,
      }
    else if (
      each.isStored &&
      purges.some(({ beganMs, atMs }) => acknowledgedMs < beganMs && atMs < each.atMs)
    )
      yield momentary('purged message', each, `still stores ${nameOf(message)}`)
  }
}

/** The connections that their clients did not end on purpose. */
function* dropped(timelines: Timelines): Generator<Finding> {
  for (const connection of timelines.ownClients().flatMap(({ connections }) => connections)) {
    const { client, server = 'its server', toMs: atMs, isClean } = connection
    if (atMs < Infinity && isClean === undefined)
      yield { ...momentary('dropped', { client, atMs }, `lost its connection to ${server}`), connection }
  }
}

function* stranded({ clients, streams }: Timelines): Generator<Finding> {
  for (const { name, connections, isAsleep } of clients.values()) {
    const atMs = connections.at(-1)?.toMs ?? Infinity
    if (atMs < Infinity && !isAsleep)
      yield momentary('stranded', { client: name, atMs }, 'has not reconnected')
  }
  for (const messages of streams.values()) {
    const open = messages.find(
      (each) => (each.acknowledgedMs ?? each.abandonedMs) === undefined && !each.isUnwanted,
    )
    if (open !== undefined)
      yield momentary(
        'stranded',
        { client: open.publisher.name, atMs: open.sentMs },
        `got no acknowledgement for ${nameOf(open)}`,
      )
  }
}
