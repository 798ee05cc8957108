/** A redirected user is not reported as offline. smoke.system.test.ts checks the same without faults. */
import test from 'ava'
import { assertGuarantees } from '../support/assert-guarantees.js'

test('no client is told that a redirected user is offline, under the fault mix "people"', (t) => {
  let moves = 0
  for (let seed = 1; seed <= 25; seed++) moves += assertGuarantees(t, seed, 'people').quietMoves
  t.true(moves > 0, `${moves} moves were judged`)
})
