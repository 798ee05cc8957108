/** A redirected user is not reported as offline. smoke.system.test.ts checks the same without faults. */
import test from 'ava'
import { assertGuarantees } from '../support/assert-guarantees.js'

test('in simulations with the fault mix "people", a user is never reported offline while it follows a redirect', (t) => {
  let moves = 0
  for (let seed = 1; seed <= 25; seed++) moves += assertGuarantees(t, seed, 'people').quietMoves
  t.true(moves > 0, `${moves} moves were judged`)
})
