/** Checks that simulation runs actually exercise login tickets and tokens. */
import test from 'ava'
import { assertGuarantees } from '../support/assert-guarantees.js'

test('token clients renew, present expired tokens and error pages, and lose nothing', (t) => {
  const judged = [1, 2, 3, 4].map((seed) => assertGuarantees(t, seed, 'tokens').credentials)
  t.true(judged.some(({ renewals }) => renewals > 0))
  t.true(judged.some(({ expiredTokens }) => expiredTokens > 0))
  t.true(judged.some(({ errorPages }) => errorPages > 0))
})

test('simulated operators set random passwords, and add accounts in batches', (t) => {
  const judged = [2, 14].map((seed) => assertGuarantees(t, seed, 'people').randomPasswords)
  t.true(judged.some(({ fastHashes }) => fastHashes > 0))
  t.true(judged.some(({ batches }) => batches > 0))
})

test('simulated users with passwords resume their sessions with login tickets, which save hashing the password', (t) => {
  t.true([1, 2, 3, 4, 5, 6].some((seed) => assertGuarantees(t, seed, 'people').credentials.tickets > 0))
})
