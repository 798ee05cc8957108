/** Checks what only the rehearsal's library clients see: timestamps, history, presence, a room and compare-and-set. */
import { momentary, type Finding } from './findings.js'
import { isCommitted, nameOf, type Message, type Receipt, type Timelines } from './timelines.js'

export function* libraryFindings(timelines: Timelines): Generator<Finding> {
  yield* wrongTimestamps(timelines)
  yield* wrongHistories(timelines)
  yield* wrongPresence(timelines)
  yield* wrongRooms(timelines)
  yield* wrongCounts(timelines)
}

/** Timestamps increase at each reader, and all readers see the same one for a message that was logged once. */
function* wrongTimestamps({ clients }: Timelines): Generator<Finding> {
  const firstReceipts = new Map<Message, Receipt>()
  for (const { name, receipts } of clients.values()) {
    const seen = new Set<Message>()
    let previous: Receipt | undefined
    for (const receipt of receipts) {
      const { message, timestamp, atMs } = receipt
      if (timestamp === undefined || seen.has(message)) continue
      seen.add(message)
      const wrong = (text: string, other: Receipt): Finding => ({
        ...momentary('wrong timestamp', { client: name, atMs }, `got ${nameOf(message)} with ${text}`),
        receipts: [receipt, other],
      })
      const first = firstReceipts.getOrInsert(message, receipt)
      if (previous !== undefined && timestamp <= previous.timestamp!)
        yield wrong(`no later timestamp than ${nameOf(previous.message)}`, previous)
      else if (timestamp !== first.timestamp && !message.mayRepeat)
        yield wrong(`another timestamp than ${first.reader.name}`, first)
      previous = receipt
    }
  }
}

/** No fault of the rehearsal evicts or damages history, so a gap excuses nothing. */
function* wrongHistories(timelines: Timelines): Generator<Finding> {
  for (const read of timelines.all('history')) {
    const { stream, numbers, hasGap } = read
    if (hasGap) yield momentary('wrong history', read, `reports a gap in the history of ${stream}`)
    const copies = Map.groupBy(numbers, (n) => n)
    for (const message of timelines.streams.get(stream) ?? []) {
      const count = copies.get(message.n)?.length ?? 0
      if (count > 1 || (count === 0 && isCommitted(message)))
        yield momentary('wrong history', read, `has ${nameOf(message)} ${count} times in its history`)
    }
  }
}

/** Presence leaves out MQTT clients. */
function* wrongPresence(timelines: Timelines): Generator<Finding> {
  for (const read of timelines.all('online'))
    for (const client of timelines.ownClients()) {
      const isOnline = client.connectionAt(read.atMs) !== undefined
      if (client.connections[0]!.isMqtt !== true && read.users.includes(client.name) !== isOnline)
        yield momentary('wrong presence', read, `lists ${client.name} as ${isOnline ? 'offline' : 'online'}`)
    }
}

/** No member leaves of its own accord, and at the end each sees all that are connected. */
function* wrongRooms(timelines: Timelines): Generator<Finding> {
  const views = Map.groupBy(timelines.all('room'), ({ client }) => client)
  const connected = [...views.keys()].filter(
    (name) => timelines.of(name).connections.at(-1)?.toMs === Infinity,
  )
  for (const [name, own] of views) {
    for (const [k, view] of own.entries())
      for (const user of new Set(own[k - 1]?.users).difference(new Set(view.users)))
        yield {
          ...momentary('false leave', view, `saw ${user} leave the room`),
          member: timelines.of(user),
          watcher: timelines.of(name),
        }
    const last = own.at(-1)!
    if (connected.includes(name) && String(last.users.toSorted()) !== String(connected.toSorted()))
      yield momentary('wrong room', last, `sees "${last.users.join(' ')}" in the room at the end`)
  }
}

/** Each value of the counter has one successful writer, and a read sees all that any client knew when it began. */
function* wrongCounts(timelines: Timelines): Generator<Finding> {
  const writes = timelines.all('incremented')
  const reads = timelines.all('read')
  const writers = Map.groupBy(writes, ({ count }) => count)
  for (const [count, [first, second]] of writers) {
    if (second !== undefined)
      yield momentary(
        'not linearizable',
        second,
        `raised the counter to ${count}, and so did ${first!.client}`,
      )
    if (count > 1 && !writers.has(count - 1))
      yield momentary(
        'not linearizable',
        first!,
        `raised the counter from ${count - 1}, which nobody had written`,
      )
  }
  const results = [...writes, ...reads].sort((a, b) => a.atMs - b.atMs)
  let known = 0
  let next = 0
  for (const read of reads.toSorted((a, b) => a.beganMs - b.beganMs)) {
    while (results[next]!.atMs < read.beganMs) known = Math.max(known, results[next++]!.count)
    if (read.count < known)
      yield momentary('not linearizable', read, `read the counter as ${read.count} after it was ${known}`)
  }
}
