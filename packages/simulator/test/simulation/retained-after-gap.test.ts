/**
 * Tests the simulator's checker for subscriptions that start during a run. After each gap, a subscriber may get a
 * message once more as a retained message. Any other duplicate is a violation.
 */
import type { World } from '@jwp/simulator/world'
import test from 'ava'
import { createCheckedRun } from '#dist/world/checks/checked-run.js'
import type { ShadowLog } from '#dist/world/checks/log-shadow.js'
import { Missed } from '#dist/world/checks/missed.js'
import { PastDelivery } from '#dist/world/checks/past-delivery.js'
import type { RoomRules } from '#dist/world/checks/room-rules.js'
import type { LateDelivery } from '#dist/world/processes/late-subscriptions.js'
import type { RoomClient } from '#dist/world/processes/room-client.js'

const once = 'late subscribers get each message once'
const historyFirst = 'history precedes live messages'

const delivery =
  (past: LateDelivery['past']) =>
  (key: string, gaps: number): LateDelivery => ({ key, epoch: 'e', index: 1, past, gaps })
const live = delivery(undefined)
const replayed = delivery('replayed')
const retained = delivery('retained')

function violationsOf(...got: LateDelivery[]): string[] {
  const violations: string[] = []
  const reader = { options: { name: 'r1' }, late: { all: [{ number: 1, filters: ['room/+'], got }] } }
  const run = createCheckedRun(
    () => ({}) as World,
    (guarantee) => violations.push(guarantee),
  )
  const checker = new PastDelivery(run, new Missed(run))
  checker.judge({} as ShadowLog, [reader as unknown as RoomClient], {} as RoomRules)
  return violations
}

test('the checker allows one redelivery of a message as retained for each reported gap', (t) => {
  t.deepEqual(violationsOf(live('a', 0), retained('a', 1), retained('b', 1)), [])
  t.deepEqual(violationsOf(live('a', 0), retained('a', 2), retained('a', 2)), [])
})

test('the checker reports a retained message that is delivered again unless the subscriber was told of missed messages in between', (t) => {
  t.deepEqual(violationsOf(live('a', 0), retained('a', 0)), [once, historyFirst])
  t.deepEqual(violationsOf(live('a', 1), retained('a', 1)), [once, historyFirst])
  t.deepEqual(violationsOf(retained('a', 1), retained('a', 1)), [once])
  t.deepEqual(violationsOf(live('a', 0), retained('b', 0)), [historyFirst])
})

test('the checker rejects live and replayed duplicates even after a gap', (t) => {
  t.deepEqual(violationsOf(live('a', 0), live('a', 1)), [once])
  t.deepEqual(violationsOf(retained('a', 1), live('a', 1)), [once])
  t.deepEqual(violationsOf(live('a', 0), replayed('a', 1)), [once])
})
