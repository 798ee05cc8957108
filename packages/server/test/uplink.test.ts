/** Unit tests of `Uplink`: sending entries to the parent, batch receipts, and changing parents. */
import test from 'ava'
import type { LinkId, PendingEntry, PublisherId } from '@jwp/protocol'
import { asPublisherId, EntryRun, pendingRuns } from '@jwp/protocol'
import { BatchReceipts } from '#dist/core/replication/log/batch-receipts.js'
import { StabilityDemand } from '#dist/core/replication/log/stability-demand.js'
import { Uplink } from '#dist/core/replication/log/uplink.js'
import {
  effectsOf,
  Ground,
  named,
  namesIn,
  pending,
  pendingRun,
  type GroundOptions,
} from './support/pieces.js'
import { partial } from './support/partial.js'

class Bench extends Ground {
  readonly published: string[] = []
  readonly arrived: string[] = []
  readonly held: string[] = []
  readonly demand = new StabilityDemand()
  readonly local = new Set<PublisherId>([asPublisherId('a')])
  /** Callbacks that wait for the disk write. */
  readonly unstored: (() => void)[] = []
  readonly receipts = new BatchReceipts({
    ...{ time: this.time, links: this.links },
    persistence: {
      onceStored: (then) => this.unstored.push(then),
      whenStored: (then) => this.unstored.push(then),
    },
  })
  readonly uplink: Uplink

  constructor(options: GroundOptions = {}) {
    super(options)
    this.uplink = new Uplink(
      partial({
        quarantine: { isOn: false },
        ...{ queue: this.queue, log: this.log, children: this.children, links: this.links, role: this.role },
        ...{ options: this.options, demand: this.demand },
        wallClock: { published: (publisher, n) => void this.published.push(named({ publisher, n })) },
        sequencer: { arrived: (publisher) => this.arrived.push(publisher) },
        host: {
          publishers: {
            isLocal: (publisher) => this.local.has(publisher),
            arrived: () => undefined,
            held: ([publisher, firstN, count]) => {
              for (let n = firstN; n < firstN + count; n++) this.held.push(named({ publisher, n }))
            },
          },
        },
        receipts: this.receipts,
        levelGuard: { letsUp: () => true },
      }),
    )
    this.onChildLost = (child) => this.receipts.childLost(child)
  }

  /** Ends a turn, and returns each message sent as [link, type, batch, ...entries]. */
  flush(): (readonly [LinkId, string, number, ...string[]])[] {
    this.uplink.takePublished()
    this.uplink.flush()
    const sent: (readonly [LinkId, string, number, ...string[]])[] = []
    for (const { link, message } of effectsOf(this.take(), 'send')) {
      if (message.type === 'UP') sent.push([link, 'UP', message.batch, ...namesIn(message.runs)])
      if (message.type === 'HELD') sent.push([link, 'HELD', message.batch])
    }
    return sent
  }

  /** Completes all pending disk writes. */
  store(): void {
    for (const then of this.unstored.splice(0)) then()
  }

  receive(child: LinkId, batch: number, ...entries: PendingEntry[]): void {
    this.uplink.received(child, { type: 'UP', batch, runs: pendingRuns(entries), confirm: true })
  }
}

test('a new entry is queued, has its time recorded, and is sent to the parent at the end of the turn', (t) => {
  const bench = new Bench()
  const parent = bench.becomeChild()
  t.true(bench.uplink.publish(EntryRun.of(pending('a', 1))))
  t.true(bench.uplink.publish(EntryRun.of(pending('a', 2))))
  t.is(bench.queue.size, 2)
  t.deepEqual(bench.published, ['a1', 'a2'])
  t.deepEqual(bench.flush(), [[parent, 'UP', 1, 'a1', 'a2']])
  t.deepEqual(bench.flush(), [], 'nothing is sent twice')
})

test('an entry that is already in the queue or the log is not queued again', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  bench.write(['a'])
  t.false(bench.uplink.publish(EntryRun.of(pending('a', 1))))
  t.true(bench.uplink.publish(EntryRun.of(pending('a', 2))))
  t.false(bench.uplink.publish(EntryRun.of(pending('a', 2))))
  t.deepEqual(bench.published, ['a2'])
  t.is(bench.queue.size, 1)
})

test('the entries of our own clients count as held when the parent confirms their batch, each once', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  bench.uplink.publish(EntryRun.of(pending('a', 1)))
  bench.uplink.publish(EntryRun.of(pending('b', 1)))
  t.false(bench.uplink.isAllHeld, 'the batch has not been sent yet')
  bench.flush()
  bench.uplink.publish(EntryRun.of(pending('a', 2)))
  bench.flush()
  t.false(bench.uplink.isAllHeld)
  bench.uplink.held(1)
  t.deepEqual(bench.held, ['a1'], 'b is a client of another server')
  t.false(bench.uplink.isAllHeld)
  bench.uplink.held(2)
  bench.uplink.held(2)
  t.deepEqual(bench.held, ['a1', 'a2'])
  t.true(bench.uplink.isAllHeld)
})

test('batches stay below the limit of entries', (t) => {
  const bench = new Bench({ limits: { batchEntries: 2 } })
  const parent = bench.becomeChild()
  for (const n of [1, 2, 3]) bench.uplink.publish(EntryRun.of(pending('a', n)))
  t.deepEqual(bench.flush(), [
    [parent, 'UP', 1, 'a1', 'a2'],
    [parent, 'UP', 2, 'a3'],
  ])
})

test('entries wait in the queue while the link to the parent is blocked', (t) => {
  const bench = new Bench()
  const parent = bench.becomeChild()
  bench.links.get(parent)!.blockedSinceMs = 0
  bench.uplink.publish(EntryRun.of(pending('a', 1)))
  t.deepEqual(bench.flush(), [])
  t.false(bench.uplink.isAllHeld)
  bench.links.get(parent)!.blockedSinceMs = undefined
  t.deepEqual(bench.flush(), [[parent, 'UP', 1, 'a1']])
})

test("a child's entries are forwarded to the parent, and confirmed once they are stored locally", (t) => {
  const bench = new Bench()
  const parent = bench.becomeChild()
  const child = bench.addChild('child')
  bench.write(['c'])
  bench.receive(child, 7, pending('c', 1), pending('c', 2))
  t.deepEqual(bench.flush(), [[parent, 'UP', 1, 'c2']], 'c1 is already in the log')
  bench.store()
  t.deepEqual(bench.flush(), [[child, 'HELD', 7]])
  t.deepEqual(bench.flush(), [], 'the receipt is sent once')
  bench.receive(child, 8, pending('c', 2))
  t.deepEqual(bench.flush(), [], 'we have it already')
  bench.store()
  t.deepEqual(bench.flush(), [[child, 'HELD', 8]], 'so it is confirmed')
})

test('a receipt for a child that is lost during the disk write is sent neither to it nor to its replacement', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  const child = bench.addChild('child')
  bench.receive(child, 7, pending('c', 1))
  bench.flush()
  bench.children.drop(bench.children.get(child)!, 'dead')
  bench.addChild('child')
  bench.store()
  t.deepEqual(bench.flush(), [])
})

test('entries from a link that is not a child are not queued', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  bench.receive(bench.openLink('somewhere', 'unknown'), 1, pending('x', 1))
  t.is(bench.queue.size, 0)
})

test('a root passes new entries to its sequencer instead of sending them', (t) => {
  const bench = new Bench()
  bench.becomeRoot()
  const child = bench.addChild('child')
  bench.uplink.publish(EntryRun.of(pending('a', 1)))
  bench.uplink.takePublished()
  bench.receive(child, 1, pending('c', 1))
  t.deepEqual(bench.arrived, ['a', 'c'])
  t.deepEqual(bench.flush(), [])
  t.true(bench.uplink.isAllHeld)
})

test('an orphan queues entries, and resends all of them to its new parent from batch 1', (t) => {
  const bench = new Bench()
  bench.becomeChild('first')
  bench.uplink.publish(EntryRun.of(pending('a', 1)))
  bench.flush()
  bench.role.search()
  bench.uplink.parentLost()
  t.true(bench.uplink.isAllHeld, 'nothing waits for a parent that is gone')
  bench.uplink.publish(EntryRun.of(pending('a', 2)))
  t.deepEqual(bench.flush(), [])
  const second = bench.becomeChild('second')
  bench.uplink.parentFound()
  t.deepEqual(bench.flush(), [[second, 'UP', 1, 'a1', 'a2']])
  bench.uplink.held(1)
  t.deepEqual(bench.held, ['a1', 'a2'], 'the first parent never confirmed a1')
})

test('truncated entries are resent to the parent unless the new log has them', (t) => {
  const bench = new Bench()
  const parent = bench.becomeChild()
  bench.queue.add(pendingRun('a', 2))
  bench.uplink.again([pendingRun('a', 1), pendingRun('a', 2)])
  t.deepEqual(bench.flush(), [[parent, 'UP', 1, 'a2']])
})

test('the confirm flag for a waiting client is sent once, and again to a new parent', (t) => {
  const bench = new Bench()
  bench.becomeChild('first')
  const isAwaited = (): (boolean | undefined)[] => {
    bench.uplink.takePublished()
    bench.uplink.flush()
    const sent = effectsOf(bench.take(), 'send')
    return sent.map(({ message }) => (message.type === 'UP' ? message.confirm : undefined))
  }
  bench.uplink.publish(EntryRun.of(pending('a', 1)))
  t.deepEqual(isAwaited(), [undefined])
  bench.uplink.awaitHeld()
  bench.uplink.publish(EntryRun.of(pending('a', 2)))
  t.deepEqual(isAwaited(), [true])
  bench.uplink.publish(EntryRun.of(pending('a', 3)))
  t.deepEqual(isAwaited(), [undefined])
  bench.role.search()
  bench.uplink.parentLost()
  bench.becomeChild('second')
  bench.uplink.parentFound()
  t.deepEqual(isAwaited(), [true], 'the first parent may have died before it said so')
})

test('the prompt flag for a client that waits for stability is sent once with its message', (t) => {
  const bench = new Bench()
  const parent = bench.becomeChild()
  const isPrompt = (): (boolean | undefined)[] => {
    bench.uplink.takePublished()
    bench.uplink.flush()
    const sent = effectsOf(bench.take(), 'send').filter(({ link }) => link === parent)
    return sent.map(({ message }) => (message.type === 'UP' ? message.prompt : undefined))
  }
  bench.demand.ask()
  bench.uplink.publish(EntryRun.of(pending('a', 1)))
  t.deepEqual(isPrompt(), [true])
  bench.uplink.publish(EntryRun.of(pending('a', 2)))
  t.deepEqual(isPrompt(), [undefined])
  const child = bench.addChild('child')
  bench.uplink.received(child, { type: 'UP', batch: 1, runs: pendingRuns([pending('b', 1)]), prompt: true })
  t.deepEqual(isPrompt(), [true], 'a server passes on what its child asks for')
})
