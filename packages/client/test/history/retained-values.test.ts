/** The core's reads of retained values, and its notices of their removal. */
import test from 'ava'
import { broadcastLine, CoreBench, lines, failOver } from '../support/core-bench.js'

const epoch = '1.root#1'
const at = (index: number) => ({ at: index, lineage: [[epoch, index]] })
const value = (topic: string, index: number, n = index) => ({
  ...broadcastLine({ index, n }),
  topic,
  retain: 'keep',
})
const removals = (bench: CoreBench) =>
  bench
    .takeAll('deliver')
    .flatMap(({ broadcast: { topic, removed } }) => (removed ? `${topic} ${removed}` : []))
const checkOf = (bench: CoreBench) => lines(bench).find(({ command }) => command === 'CHECK_RETAINED')!

/** A client that watches for removals and has one retained value per topic, at log indexes from 2 on. */
function watching(topics: string[]): CoreBench {
  const bench = new CoreBench()
  bench.logIn(at(1))
  bench.give({ type: 'watch-removals', subscription: 1, filters: ['#'] })
  bench.give({ type: 'subscribe', subscription: 1, filters: ['#'] })
  bench.say({ command: 'SUBSCRIBED', id: 1, filters: ['#'], epoch, index: 1 })
  topics.forEach((topic, k) => bench.say(value(topic, k + 2)))
  bench.take()
  return bench
}

test('the removal of a retained message is reported once, and not if the client has a newer one', (t) => {
  const bench = watching(['a', 'b'])
  for (const topic of ['a', 'a', 'b', 'c'])
    bench.say({ command: 'RETAINED_REMOVED', topic, timestamp: 2 * 4096, cause: 'expired' })
  t.deepEqual(removals(bench), ['a expired'])
})

test('after a gap, retained messages that the server lacks are reported as removed, unless they were rewritten meanwhile', (t) => {
  const bench = watching(['a', 'b', 'c'])
  bench.say({ command: 'GAP', from: 5, to: 9, missed: 0, lineage: [[epoch, 9]] })
  const { id } = checkOf(bench)
  bench.say(value('b', 10))
  bench.say({ command: 'RETAINED_END', id, absent: ['a', 'b'] })
  t.deepEqual(removals(bench), ['a unknown'])
})

test('many gaps at once refetch the retained messages once, and a gap after the answer does so again', (t) => {
  const bench = watching(['a'])
  const refetchesAfterGaps = (from: number, to: number) => {
    for (let index = from; index <= to; index++)
      bench.say({ command: 'GAP', from: index, to: index, missed: 1, lineage: [[epoch, index]] })
    return lines(bench).filter(({ command }) => command === 'SUBSCRIBE')
  }
  const refetches = refetchesAfterGaps(3, 200)
  t.is(refetches.length, 1)
  bench.say({ command: 'SUBSCRIBED', id: refetches[0]!.id, filters: ['#'], replay: true, epoch, index: 200 })
  t.is(refetchesAfterGaps(201, 400).length, 1)
})

test('a retained message that was truncated in a partition merge is not reported as removed while it may be appended again', (t) => {
  const bench = watching(['a', 'b'])
  failOver(bench, at(2))
  bench.say({ command: 'RETAINED_END', id: checkOf(bench).id, absent: ['a', 'b'] })
  t.deepEqual(removals(bench), ['a unknown'])
  bench.say(value('b', 7, 3))
  bench.say({ command: 'RETAINED_STALE', cause: 'purged' })
  bench.say({ command: 'RETAINED_END', id: checkOf(bench).id, absent: ['b'] })
  t.deepEqual(removals(bench), ['b purged'])
})

test('a retained message lost in a log truncation is reported as removed after a minute, and fetched again if it is restored later', (t) => {
  const bench = watching(['a', 'b'])
  failOver(bench, at(2))
  bench.say({ command: 'RETAINED_END', id: checkOf(bench).id, absent: ['b'] })
  for (let second = 0; second < 60; second++) {
    t.deepEqual(removals(bench), [])
    bench.say({ command: 'PONG' })
    bench.advance(1_000)
  }
  bench.say({ command: 'RETAINED_END', id: checkOf(bench).id, absent: ['b'] })
  t.deepEqual(removals(bench), ['b unknown'])
  bench.say(value('b', 7, 3))
  t.true(lines(bench).some(({ command }) => command === 'SUBSCRIBE'))
})

test('the client checks in batches whether many retained messages still exist, and retries a refused batch', (t) => {
  const bench = watching(Array.from({ length: 1_200 }, (_, k) => `t${k}`))
  bench.say({ command: 'RETAINED_STALE', cause: 'purged' })
  bench.say({ command: 'HISTORY_FAILED', id: checkOf(bench).id, code: 'no-room' })
  t.deepEqual(lines(bench), [])
  bench.advance(1_000)
  const batches: string[][] = []
  for (let check; (check = checkOf(bench));) {
    batches.push(check.topics as string[])
    bench.say({ command: 'RETAINED_END', id: check.id, absent: [] })
  }
  t.deepEqual([batches.length, new Set(batches.flat()).size], [3, 1_200])
})

test("after a failover, a retained read asks the new server to wait for the client's last acknowledged message", (t) => {
  const bench = new CoreBench({ ackLevel: 'held' })
  bench.logIn(at(1))
  bench.publish({ a: 1 })
  bench.say({ command: 'ACTIVITY_ACK', id: 1, level: 'held' })
  bench.give({ type: 'retained', id: 1, topic: 'a' })
  failOver(bench, at(1))
  t.like(lines(bench), [
    { command: 'READ_RETAINED', afterId: 1 },
    { command: 'ACTIVITY_MESSAGE', id: 1 },
  ])
})
