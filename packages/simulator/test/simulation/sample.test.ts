/** A few simulation runs of every fault mix. smoke.system.test.ts runs hundreds. */
import { faultMixes, type FaultMix } from '@jwp/simulator'
import test from 'ava'
import { keepsItsPromises } from '../support/worlds.js'

for (const mix of Object.keys(faultMixes) as FaultMix[])
  test(`all guarantees hold under the fault mix "${mix}", seeds 1001 to 1005`, (t) => {
    for (let seed = 1001; seed <= 1005; seed++) keepsItsPromises(t, seed, mix)
  })
