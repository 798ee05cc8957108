/** Measures how long the rehearsal's clients waited for connections, acknowledgements and deliveries. */
import type { Finding, Span, Wait } from './findings.js'
import { longestWaitMs } from './limits.js'
import { nameOf, type Message, type Timeline, type Timelines } from './timelines.js'

/** A wait that never ended is a loss or a stranded client instead. */
export function* waitsOf(timelines: Timelines): Generator<Wait> {
  for (const client of timelines.clients.values())
    for (const [k, { fromMs: toMs }] of client.connections.entries()) {
      const fromMs = client.connections[k - 1]?.toMs ?? client.sleeps[0]?.fromMs ?? toMs
      yield* whileAwake({ clients: [client], waitsFor: 'a connection', fromMs, toMs })
    }
  for (const message of [...timelines.streams.values()].flat()) {
    const { publisher, sentMs: fromMs, acknowledgedMs, abandonedMs, isUnwanted } = message
    const toMs = acknowledgedMs ?? abandonedMs
    if (toMs !== undefined && !isUnwanted)
      yield* whileAwake({ clients: [publisher], waitsFor: 'the acknowledgement of', message, fromMs, toMs })
  }
  for (const { readers, receipts } of timelines.consumers()) {
    const seen = new Set<Message>()
    for (const { message, atMs: toMs } of receipts) {
      const fromMs = Math.min(message.acknowledgedMs ?? toMs, message.deliveredMs!)
      if (!seen.has(message))
        yield* whileAwake({ clients: readers, waitsFor: 'the delivery of', message, fromMs, toMs })
      seen.add(message)
    }
  }
}

/** Splits a wait at its client's sleeps. */
function* whileAwake(wait: Wait): Generator<Wait> {
  let { fromMs } = wait
  const { sleeps }: Timeline = wait.clients[0]!
  const end: Span = { fromMs: wait.toMs, toMs: Infinity }
  for (const sleep of [...sleeps.filter((each) => each.toMs > fromMs && each.fromMs < wait.toMs), end]) {
    if (sleep.fromMs > fromMs) yield { ...wait, fromMs, toMs: sleep.fromMs }
    fromMs = sleep.toMs
  }
}

export function* delays(waits: readonly Wait[]): Generator<Finding> {
  for (const wait of waits) {
    const { clients, waitsFor, message, fromMs, toMs } = wait
    if (toMs - fromMs <= longestWaitMs.healthy) continue
    const what = message === undefined ? waitsFor : `${waitsFor} ${nameOf(message)}`
    const who = clients.map(({ name }) => name).join(' and ')
    yield { ...wait, kind: 'delayed', text: `${who} waited ${toMs - fromMs} ms for ${what}` }
  }
}
