/**
 * An event-loop turn that handles only heartbeats or messages skips the server's housekeeping tasks. After any other
 * input, all end-of-turn work runs.
 */
import { asLinkId } from '@jwp/protocol'
import test from 'ava'
import { Turn, type TurnNeeds } from '#dist/core/turn.js'
import { TurnBudget } from '#dist/core/base/turn-budget.js'
import { TurnChanges } from '#dist/core/base/turn-changes.js'
import { ManualCore } from '../support/manual-core.js'

/** A `Turn` whose mocked components count their calls, with deadlines that the test sets. */
function turnWithCounts() {
  const counts = { ticks: 0, ends: 0, linkTicks: 0 }
  const due = { atMs: undefined as number | undefined, linksAtMs: 50, isRetentionDue: false }
  const time = { nowMs: 0 }
  const turnChanges = new TurnChanges()
  const turnBudget = new TurnBudget()
  const idle = new Proxy<Record<string, unknown>>(
    { size: 0, index: 0, applied: 0 },
    {
      get: (piece, name: string) =>
        name in piece
          ? piece[name]
          : /^(has|is)/.test(name)
            ? false
            : name === 'advanceApplied'
              ? () => 0
              : () => undefined,
    },
  )
  const rest = new Proxy<Record<string, unknown>>(
    {},
    {
      get: (own, name: string) => (name in own ? own[name] : idle),
    },
  )
  const housekeeping = { beforeTraffic() {}, afterTraffic() {}, hasMore: false, areAtRest: true }
  const fanOut = {
    flushes: 0,
    atMs: undefined as number | undefined,
    flush: (): void => void fanOut.flushes++,
    nextDeadlineMs: () => fanOut.atMs,
  }
  Object.assign(rest, {
    mode: {},
    time,
    turnChanges,
    turnBudget,
    housekeeping,
    fanOut,
    timedByTraffic: [fanOut],
    linkRouter: { tick: () => void counts.linkTicks++, nextDeadlineMs: () => due.linksAtMs },
    timed: [{ tick: () => void counts.ticks++, nextDeadlineMs: () => due.atMs }, fanOut],
    leaving: { advance: () => void counts.ends++ },
    retention: {
      get isDue() {
        return due.isRetentionDue
      },
      tick: () => undefined,
    },
  })
  const turn = new Turn(rest as unknown as TurnNeeds)
  turn.end()
  Object.assign(counts, { ticks: 0, ends: 0, linkTicks: 0 })
  fanOut.flushes = 0
  return { turn, counts, due, time, turnChanges, turnBudget, housekeeping, fanOut }
}

test('an event-loop turn in which only a heartbeat is due runs no other periodic or end-of-turn work', (t) => {
  const { turn, counts, time } = turnWithCounts()
  t.is(turn.nextDeadlineMs(), 50)
  time.nowMs = 50
  turn.tick()
  turn.end()
  t.deepEqual(counts, { ticks: 0, ends: 0, linkTicks: 1 })
})

test("a state change runs all end-of-turn work, and recomputes the components' deadlines", (t) => {
  const { turn, counts, due, turnChanges } = turnWithCounts()
  t.is(turn.nextDeadlineMs(), 50)
  due.atMs = 20
  t.is(turn.nextDeadlineMs(), 50, 'without a state change, the deadline is cached')
  turnChanges.note()
  t.is(turn.nextDeadlineMs(), 20)
  turn.end()
  t.is(counts.ends, 1)
  t.is(turn.nextDeadlineMs(), 20)
})

test("all end-of-turn work runs when any component's deadline passes", (t) => {
  const { turn, counts, due, time, turnChanges } = turnWithCounts()
  due.atMs = 20
  turnChanges.note()
  turn.end()
  time.nowMs = 20
  turn.tick()
  turn.end()
  t.deepEqual(counts, { ticks: 1, ends: 2, linkTicks: 1 })
})

test('an idle server runs all end-of-turn work when retention is due', (t) => {
  const { turn, counts, due } = turnWithCounts()
  due.isRetentionDue = true
  turn.end()
  t.deepEqual(counts, { ticks: 1, ends: 1, linkTicks: 0 })
})

test('an event-loop turn with only message traffic delivers it and updates delivery deadlines, without housekeeping', (t) => {
  const { turn, counts, turnChanges, fanOut } = turnWithCounts()
  turnChanges.noteTraffic()
  fanOut.atMs = 30
  turn.end()
  t.deepEqual([fanOut.flushes, counts.ends, turn.nextDeadlineMs()], [1, 0, 30])
})

test('while a housekeeping task is waiting for the log, it also runs in event-loop turns with only message traffic', (t) => {
  const { turn, counts, turnChanges, housekeeping } = turnWithCounts()
  housekeeping.areAtRest = false
  turnChanges.note()
  turn.end()
  housekeeping.areAtRest = true
  for (let k = 0; k < 3; k++) {
    turnChanges.noteTraffic()
    turn.end()
  }
  t.is(counts.ends, 2)
})

test('a state change caused by a delivery is handled in the same turn', (t) => {
  const { turn, counts, turnChanges, fanOut } = turnWithCounts()
  fanOut.flush = () => turnChanges.note()
  turnChanges.noteTraffic()
  turn.end()
  t.is(counts.ends, 1)
})

test('continuous traffic does not starve periodic tasks', (t) => {
  const { turn, counts, due, turnChanges } = turnWithCounts()
  due.isRetentionDue = true
  turnChanges.noteTraffic()
  turn.end()
  t.like(counts, { ticks: 1, ends: 1 })
})

test('the shortcut for idle event-loop turns skips no work after a client command or an incoming server link', (t) => {
  const server = new ManualCore()
  server.turn({ type: 'start' })
  server.logIn()
  t.true(server.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'x' }, id: 1 }).length > 0)
  const opened = server.turn({ type: 'link-accepted', link: asLinkId(2), remoteHost: '127.0.0.1' })
  t.deepEqual(opened, [])
  t.true((server.core.nextDeadlineMs() ?? Infinity) < Infinity, 'the new link has an authentication deadline')
})

test('a root sends an "everywhere" acknowledgement in the turn in which it learns that all servers have applied the entry', (t) => {
  const server = new ManualCore()
  server.turn({ type: 'start' })
  server.logIn({ ackLevel: 'everywhere' })
  server.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'x' }, id: 1 })
  const isStable = (): boolean => {
    const { entryAt, everywhere } = server.core.inspect()
    return entryAt(everywhere)?.kind === 'activity'
  }
  for (let k = 0; k < 400 && !isStable(); k++) {
    server.flushLazyWrites()
    if (!isStable()) server.stored()
  }
  t.true(
    server.effects.some(
      (effect) => effect.type === 'send-to-client' && effect.command.command === 'ACTIVITY_ACK',
    ),
  )
})

test('work beyond the budget of one turn continues at once, in full turns', (t) => {
  const { turn, counts, turnBudget } = turnWithCounts()
  let taken = 0
  const steps = (function* () {
    while (++taken < 50) yield 1_000
    return 'finished'
  })()
  for (const expected of [20, 40]) {
    t.false(turnBudget.run(steps).done)
    t.is(taken, expected)
    turn.end()
    t.is(turn.nextDeadlineMs(), 0)
    turn.tick()
  }
  t.deepEqual(turnBudget.run(steps), { done: true, value: 'finished' })
  turn.end()
  t.like(counts, { ticks: 2, ends: 2 })
  t.is(turn.nextDeadlineMs(), 50)
})
