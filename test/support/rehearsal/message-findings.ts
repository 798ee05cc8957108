/** Finds the rehearsal's lost, repeated, reordered and misdelivered messages, and the losses that clients were told of. */
import { DeliveryFaults } from '@jwp/cli/dist/shared/workload/delivery-faults.js'
import { momentary, type Finding } from './findings.js'
import {
  isCommitted,
  nameOf,
  type Message,
  type Receipt,
  type Timeline,
  type Timelines,
} from './timelines.js'

const faults = new DeliveryFaults<Receipt, Message>({
  messageOf: ({ message }) => message,
  streamOf: ({ message }) => message.stream,
  numberOf: ({ message }) => message.n,
})

export function* messageFindings(timelines: Timelines): Generator<Finding> {
  for (const { readers, receipts } of timelines.consumers()) {
    const { name, reading } = readers[0]!
    yield* repeatsAndReorderings(receipts)
    const due = timelines.streamsOf(reading!)
    const messages = new Set(due.flat())
    for (const { reader, message, atMs } of receipts)
      if (!messages.has(message))
        yield momentary('misdelivered', { client: reader.name, atMs }, `got ${nameOf(message)}`)
    for (const message of faults.lost([...messages].filter(isCommitted), receipts))
      yield {
        kind: 'lost',
        text: `${reading!.group ?? name} never got ${nameOf(message)}`,
        fromMs: message.sentMs,
        toMs: message.acknowledgedMs ?? message.deliveredMs!,
        message,
        readers,
        due,
      }
  }
  for (const client of timelines.clients.values()) yield* notices(client, timelines)
  for (const readers of timelines.readersBy(({ audience }) => audience)) yield* inversions(readers)
}

/** A client that reads nothing itself can lose its session too, or miss messages for the clients that it carries. */
function* notices(client: Timeline, timelines: Timelines): Generator<Finding> {
  if (client.notices.length === 0) return
  const reading =
    client.reading ??
    timelines.clients.values().find((each) => each !== client && each.carrier === client)?.reading
  const due = reading === undefined ? [] : timelines.streamsOf(reading)
  for (const notice of client.notices) {
    const seen = { client: client.name, atMs: notice.atMs }
    yield notice.saw === 'gap'
      ? { ...momentary('gap', seen, 'was told of a gap'), notice, due }
      : { ...momentary('ended session', seen, 'was told of a new session'), notice, due }
  }
}

function* repeatsAndReorderings(receipts: readonly Receipt[]): Generator<Finding> {
  for (const fault of faults.repeatsAndReorderings(receipts)) {
    const { message, reader, atMs } = fault.receipt
    const span = { fromMs: message.sentMs, toMs: atMs }
    const got = `${reader.name} got ${nameOf(message)}`
    if (fault.kind === 'repeated') {
      const { copies } = fault
      const first = copies[0]!
      yield {
        kind: 'repeated',
        text: `${got} ${atMs - first.atMs} ms after ${first.reader.name}`,
        ...span,
        copies,
      }
    } else if (reader.reading!.group === undefined) {
      const newer = fault.newer.message
      yield { kind: 'reordered', text: `${got} after #${newer.n}`, ...span, message, newer }
    }
  }
}

function* inversions(audience: readonly Timeline[]): Generator<Finding> {
  for (const { receiver, reference, receipt, earlier } of faults.inversions(
    audience,
    ({ receipts }) => receipts,
  )) {
    const { message } = receipt
    const other = earlier.message
    yield {
      kind: 'not in total order',
      text: `${receiver.name} got ${nameOf(message)} after ${nameOf(other)}, and ${reference.name} before`,
      readers: [receiver, reference],
      messages: [message, other],
      fromMs: Math.min(message.sentMs, other.sentMs),
      toMs: Math.max(message.sentMs, other.sentMs),
    }
  }
}
