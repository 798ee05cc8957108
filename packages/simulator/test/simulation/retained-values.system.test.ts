/**
 * The simulator generates clients that use expiring retained values only in strict mode. This test adds such clients to
 * runs in the available mode.
 */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { drawPlan, faultMixes, runPlan } from '@jwp/simulator/world'

test('in the available mode, reads and watchers of retained values survive crashes', (t) => {
  let reads = 0
  for (let seed = 1; seed <= 30; seed++) {
    const plan = drawPlan(seed, faultMixes.processes)
    // Skip plans with named users, load balancing or topic clients, because their checkers do not allow for extra
    // clients.
    if (plan.users !== undefined || plan.balance === true || plan.clients.some(({ topics }) => topics))
      continue
    const { violations, coverage } = runPlan({ ...plan, leaseClients: 3 }, nodePlatform)
    t.deepEqual(violations, [], `seed ${seed}`)
    reads += coverage.find(({ guarantee }) => guarantee.startsWith('a read sees'))?.checked ?? 0
  }
  t.true(reads > 100)
})
