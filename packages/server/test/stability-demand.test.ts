/**
 * A client can wait until every server has applied its message (ack level "everywhere"). That request travels to the
 * root with the message, and the root sends the awaited log index back down with the log.
 */
import test from 'ava'
import { StabilityDemand } from '#dist/core/replication/log/stability-demand.js'

test('a client\'s wait for an "everywhere" acknowledgement is reported to the parent once', (t) => {
  const demand = new StabilityDemand()
  t.false(demand.takePending())
  demand.ask()
  t.true(demand.takePending())
  t.false(demand.takePending())
  t.is(demand.upTo, 0, 'the entry has no index yet')
})

test('when a client asks for an "everywhere" acknowledgement, the root awaits the last entry that was ready to be ordered, and no later one', (t) => {
  const demand = new StabilityDemand()
  demand.placed(4, true)
  t.is(demand.upTo, 0, 'no client waits')
  demand.ask()
  demand.placed(7, false)
  demand.placed(9, true)
  t.is(demand.upTo, 9)
  demand.placed(12, true)
  t.is(demand.upTo, 9, 'later entries are not waited for')
})

test('a child keeps the highest log index that awaits an "everywhere" acknowledgement, until its log is truncated or restarted', (t) => {
  const demand = new StabilityDemand()
  demand.learned(5)
  demand.learned(3)
  t.is(demand.upTo, 5)
  demand.truncateTo(4)
  t.is(demand.upTo, 4)
  demand.restartAt()
  t.is(demand.upTo, 0)
})
