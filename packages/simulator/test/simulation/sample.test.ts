/** One simulation run of every fault mix, and one in strict mode. smoke.system.test.ts runs hundreds. */
import { faultMixes, type FaultMix } from '@jwp/simulator'
import test from 'ava'
import { assertGuarantees } from '../support/assert-guarantees.js'

const mixes = Object.keys(faultMixes) as FaultMix[]

for (const mix of mixes.filter((name) => !name.startsWith('strict-') || name === 'strict-all'))
  test(`all guarantees hold under the fault mix "${mix}", seed 1001`, (t) => {
    assertGuarantees(t, 1001, mix)
  })
