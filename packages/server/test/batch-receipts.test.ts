/** Unit tests of `BatchReceipts`: when, and in which message, a child learns that its batches are stored. */
import test from 'ava'
import { pendingRuns, type LinkId } from '@jwp/protocol'
import { BatchReceipts, receiptDelayMs } from '#dist/core/replication/log/batch-receipts.js'
import { effectsOf, Ground, pending } from './support/pieces.js'

class Bench extends Ground {
  /** Callbacks that wait for the disk write. */
  readonly unstored: (() => void)[] = []
  readonly receipts = new BatchReceipts({
    ...{ time: this.time, links: this.links },
    persistence: {
      onceStored: (then) => this.unstored.push(then),
      whenStored: (then) => this.unstored.push(then),
    },
  })
  readonly child: LinkId

  constructor() {
    super()
    this.becomeRoot()
    this.child = this.addChild('child')
    this.take()
  }

  receive(batch: number, { confirm = false } = {}): void {
    const runs = pendingRuns([pending('a', batch)])
    this.receipts.received(this.child, { type: 'UP', batch, runs, ...(confirm ? { confirm } : {}) })
  }

  store(): void {
    for (const then of this.unstored.splice(0)) then()
  }

  /** Ends a turn. @returns the batch numbers confirmed in separate HELD messages */
  flush(): number[] {
    this.receipts.flush()
    return effectsOf(this.take(), 'send').map(({ message }) =>
      message.type === 'HELD' ? message.batch : NaN,
    )
  }
}

test('a receipt that no client waits for is sent once, with the next LOG after the batch is on disk', (t) => {
  const bench = new Bench()
  bench.receive(1)
  t.deepEqual(bench.flush(), [])
  t.is(bench.receipts.take(bench.child), undefined, 'it is not on the disk yet')
  bench.store()
  t.deepEqual(bench.flush(), [])
  t.is(bench.receipts.take(bench.child), 1)
  t.is(bench.receipts.take(bench.child), undefined)
  t.is(bench.receipts.nextDeadlineMs(), undefined)
})

test('without a following LOG, a receipt is sent by itself', (t) => {
  const bench = new Bench()
  bench.receive(1)
  bench.flush()
  bench.store()
  const dueMs = bench.time.nowMs + receiptDelayMs
  t.is(bench.receipts.nextDeadlineMs(), dueMs)
  bench.time.nowMs += 5
  bench.receive(2)
  bench.flush()
  bench.store()
  t.is(bench.receipts.nextDeadlineMs(), dueMs, 'the first one has waited already')
  bench.time.nowMs = dueMs
  t.deepEqual(bench.flush(), [2])
  t.is(bench.receipts.nextDeadlineMs(), undefined)
  t.is(bench.receipts.take(bench.child), undefined)
})

test('a receipt that is due waits until the batch is on disk', (t) => {
  const bench = new Bench()
  bench.receive(1)
  bench.flush()
  bench.time.nowMs += receiptDelayMs
  t.deepEqual(bench.flush(), [])
  t.is(bench.receipts.nextDeadlineMs(), undefined)
  bench.store()
  t.deepEqual(bench.flush(), [1])
})

test('a receipt that a client waits for is sent once the batch is on disk, with the earlier ones', (t) => {
  const bench = new Bench()
  bench.receive(1)
  bench.receive(2, { confirm: true })
  t.deepEqual(bench.flush(), [])
  bench.store()
  t.deepEqual(bench.flush(), [2])
  bench.receive(3)
  bench.flush()
  bench.store()
  t.deepEqual(bench.flush(), [], 'the confirm flag applies only once')
})

test('a disconnected child gets no receipt', (t) => {
  const bench = new Bench()
  const { child } = bench
  bench.receive(1, { confirm: true })
  bench.flush()
  bench.receipts.childLost(bench.children.get(child)!)
  bench.store()
  t.deepEqual(bench.flush(), [])
  t.is(bench.receipts.take(child), undefined)
})
