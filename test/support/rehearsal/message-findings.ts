/** Finds the rehearsal's lost, repeated and reordered messages, and the losses that clients were told of. */
import type { Circumstance, Finding } from './observations.js'
import type { Message, Receipt, Timeline, Timelines } from './timelines.js'

/** MQTT.js notices a silent server after one and a half of its keep-alive intervals. */
const noticeWithinMs = 100_000
/** Node-RED reconnects after 15 s. */
const reconnectWithinMs = 30_000
/** The library reports a gap after all messages of the same read, which a program handles within this time. */
const oneReadMs = 250

const nameOf = ({ stream, n }: Message): string => `${stream} #${n}`

export function* messageFindings(timelines: Timelines, retentionMs: number): Generator<Finding> {
  const readers = [...timelines.clients.values()].filter(({ reading }) => reading !== undefined)
  for (const members of groupedBy(readers, ({ name, reading }) => reading!.group ?? name)) {
    const firsts = new Map<Message, Receipt>()
    const receipts = members.flatMap((each) => each.receipts).sort((a, b) => a.atMs - b.atMs)
    yield* repeatsAndReorderings(receipts, firsts)
    const due = timelines.streamsOf(members[0]!.reading!)
    const publishers = [...new Set(due.flatMap(([first]) => first?.publisher.name ?? []))]
    for (const messages of due)
      for (const message of messages)
        if (message.acknowledgedMs !== undefined && !firsts.has(message))
          yield lost(message, members, publishers, retentionMs)
    for (const reader of members) yield* notices(reader, due, publishers, retentionMs)
  }
  const ordered = readers.filter(({ reading }) => reading!.audience !== undefined)
  for (const audience of groupedBy(ordered, ({ reading }) => reading!.audience!)) yield* inversions(audience)
}

function groupedBy(readers: readonly Timeline[], keyOf: (reader: Timeline) => string): Iterable<Timeline[]> {
  const groups = new Map<string, Timeline[]>()
  for (const reader of readers) groups.set(keyOf(reader), [...(groups.get(keyOf(reader)) ?? []), reader])
  return groups.values()
}

/** @param firsts gets the first receipt of each message */
function* repeatsAndReorderings(
  receipts: readonly Receipt[],
  firsts: Map<Message, Receipt>,
): Generator<Finding> {
  const highest = new Map<string, number>()
  for (const receipt of receipts) {
    const { message, reader, atMs } = receipt
    const first = firsts.get(message)
    if (first !== undefined) {
      yield repeated(first, receipt)
      continue
    }
    firsts.set(message, receipt)
    const before = highest.get(message.stream) ?? 0
    if (message.n > before) highest.set(message.stream, message.n)
    else if (reader.reading!.group === undefined)
      yield {
        kind: 'reordered',
        text: `${reader.name} got ${nameOf(message)} after #${before}`,
        clients: [message.publisher.name, ...reader.names],
        ...{ fromMs: message.sentMs, toMs: atMs },
      }
  }
}

function repeated(first: Receipt, { message, reader, atMs }: Receipt): Finding {
  const { publisher, sentMs, acknowledgedMs = Infinity, mayRepeat } = message
  const isGroup = reader.reading!.group !== undefined
  const circumstances: Circumstance[] = isGroup ? ['group'] : []
  if (
    (mayRepeat && publisher.disconnectsIn(sentMs, acknowledgedMs)) ||
    (isGroup && first.reader.disconnectsIn(sentMs, atMs + noticeWithinMs))
  )
    circumstances.push('resent')
  return {
    kind: 'repeated',
    text: `${reader.name} got ${nameOf(message)} ${atMs - first.atMs} ms after ${first.reader.name}`,
    clients: [publisher.name, ...first.reader.names, ...reader.names],
    ...{ fromMs: sentMs, toMs: atMs, circumstances },
    first: { client: first.reader.name, atMs: first.atMs },
    again: { client: reader.name, atMs },
    reconnectionsMs: [
      ...publisher.mqttReconnectionsIn(sentMs, acknowledgedMs),
      ...reader.mqttReconnectionsIn(first.atMs, atMs),
    ],
  }
}

function lost(
  message: Message,
  members: readonly Timeline[],
  publishers: readonly string[],
  retentionMs: number,
): Finding {
  const { name, reading } = members[0]!
  const [notice] = members
    .flatMap((reader) => noticesOf(reader, message).map((each) => ({ reader, ...each })))
    .filter(({ atMs }) => atMs >= message.sentMs)
    .sort((a, b) => a.atMs - b.atMs)
  const circumstances: Circumstance[] = notice !== undefined || reading!.isUninformed === true ? ['told'] : []
  if (notice?.saw === 'gap' && notice.atMs - lastReceiptMs(notice.reader, notice.atMs) > retentionMs)
    circumstances.push('long absence')
  return {
    kind: 'lost',
    text: `${reading!.group ?? name} never got ${nameOf(message)}`,
    // A session that has ended for one publisher's messages loses the others' too.
    clients: [
      ...(notice?.saw === 'new-session' ? publishers : [message.publisher.name]),
      ...members.flatMap(({ names }) => names),
    ],
    fromMs: message.sentMs,
    // A new session has no backlog, so a device also loses what was sent while it slept, before or after the cause.
    toMs: Math.max(message.acknowledgedMs!, notice?.atMs ?? 0),
    ...(notice !== undefined && {
      fromMs: Math.min(message.sentMs, lastReceiptMs(notice.reader, notice.atMs)),
    }),
    circumstances,
  }
}

/** If a reader cannot tell that its session has ended, a reconnection soon after the message counts as that. */
function noticesOf(
  { notices, reading, connections }: Timeline,
  { acknowledgedMs }: Message,
): Timeline['notices'] {
  const possible = reading!.isUninformed === true ? connections.slice(1) : []
  const soon = possible.filter(({ fromMs }) => fromMs <= acknowledgedMs! + reconnectWithinMs)
  return [...notices, ...soon.map(({ fromMs }) => ({ saw: 'new-session' as const, atMs: fromMs }))]
}

/** When the newest message was sent that the reader had got by then, or when it first connected. */
function lastReceiptMs({ receipts, connections }: Timeline, beforeMs: number): number {
  return receipts.findLast(({ atMs }) => atMs < beforeMs)?.message.sentMs ?? connections[0]?.fromMs ?? 0
}

function* notices(
  reader: Timeline,
  due: readonly Message[][],
  publishers: readonly string[],
  retentionMs: number,
): Generator<Finding> {
  for (const { saw, atMs } of reader.notices) {
    const fromMs = lastReceiptMs(reader, atMs)
    const sameRead = reader.receipts.filter(
      (each) => saw === 'gap' && each.atMs <= atMs && each.atMs >= atMs - oneReadMs,
    )
    yield {
      kind: saw === 'gap' ? 'gap' : 'ended session',
      text: `${reader.name} was told of ${saw === 'gap' ? 'a gap' : 'a new session'}`,
      clients: [...reader.names, ...publishers],
      fromMs: sameRead.reduce((earliest, { message }) => Math.min(earliest, message.sentMs), fromMs),
      toMs: atMs,
      circumstances: saw === 'gap' && atMs - fromMs > retentionMs ? ['told', 'long absence'] : ['told'],
      wasDueIn: (from, to) =>
        due.some((messages) =>
          messages.some(({ sentMs, acknowledgedMs = Infinity }) => sentMs <= to && acknowledgedMs >= from),
        ),
    }
  }
}

/** Compares each reader with the one that has the most messages. */
function* inversions(audience: readonly Timeline[]): Generator<Finding> {
  const orders = audience.map((reader) => ({
    reader,
    order: [...new Set(reader.receipts.map(({ message }) => message))],
  }))
  const reference = orders.reduce((best, each) => (each.order.length > best.order.length ? each : best))
  const positions = new Map(reference.order.map((message, k) => [message, k]))
  for (const { reader, order } of orders) {
    let latest = -1
    for (const message of order) {
      const position = positions.get(message) ?? latest
      if (position >= latest) {
        latest = position
        continue
      }
      const other = reference.order[latest]!
      yield {
        kind: 'not in total order',
        text: `${reader.name} got ${nameOf(message)} after ${nameOf(other)}, and ${reference.reader.name} before`,
        clients: [...reader.names, ...reference.reader.names],
        fromMs: Math.min(message.sentMs, other.sentMs),
        toMs: Math.max(message.sentMs, other.sentMs),
      }
    }
  }
}
