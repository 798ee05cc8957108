/**
 * A user who is sent to another server has not gone, and no client is told so. Where nothing goes wrong, smoke.system.test.ts looks at the same.
 */
import test from 'ava'
import { keepsItsPromises } from '../support/worlds.js'

test('no client is told that users who are sent to another server have gone (people)', (t) => {
  let moves = 0
  for (let seed = 1; seed <= 25; seed++) moves += keepsItsPromises(t, seed, 'people').quietMoves
  t.true(moves > 0, `${moves} moves were judged`)
})
