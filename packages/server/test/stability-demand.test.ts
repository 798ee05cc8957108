/** A client's wait for the stable index travels up with its entries, and back down with the log. */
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

test('at a root, the index awaited for an "everywhere" acknowledgement advances until all ready entries are ordered', (t) => {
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

test('the log index for which clients await "everywhere" acknowledgements never decreases at a child, unless its log is truncated or restarted', (t) => {
  const demand = new StabilityDemand()
  demand.learned(5)
  demand.learned(3)
  t.is(demand.upTo, 5)
  demand.truncateTo(4)
  t.is(demand.upTo, 4)
  demand.restartAt()
  t.is(demand.upTo, 0)
})
