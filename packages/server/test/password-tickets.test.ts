/** Tickets replace the password hash at any server, and open nothing without the password. */
import { scryptSync } from 'node:crypto'
import test from 'ava'
import { Random } from '@jwp/protocol'
import type { ServerInput } from '@jwp/server/core'
import { ticketOf, verifierOf } from '#dist/shell/passwords/scrypt-steps.js'
import { SecretHashing } from '#dist/shell/secret-hashing.js'

const salt = '00112233445566778899aabbccddeeff'
/** As every release stores it. */
const verifier = scryptSync('horse', Buffer.from(salt, 'hex'), 32).toString('hex')

function newServer() {
  const waiting = new Map<number, (input: ServerInput) => void>()
  const hashing = new SecretHashing((input) => {
    if ('job' in input) waiting.get(input.job)?.(input)
  })
  const check = (secret: string, ticket?: string): Promise<{ ok?: boolean; ticket?: string }> =>
    new Promise((resolve) => {
      const job = waiting.size + 1
      waiting.set(job, (input) => resolve(input.type === 'secret-checked' ? input : {}))
      hashing.check({ type: 'check-secret', job, secret, salt, verifier, ticket })
    })
  return { hashing, check }
}

test('the two steps give what crypto.scrypt gives', (t) => {
  const random = new Random(7914)
  for (const password of ['', 'pleaseletmein', 'pässwörd 🐴', 'lone \ud800', 'x'.repeat(1_024)]) {
    const bytes = Uint8Array.from({ length: random.below(40) }, () => random.below(256))
    t.deepEqual(verifierOf(password, ticketOf(password, bytes)), scryptSync(password, bytes, 32))
  }
})

test('a ticket from one server spares the hash at another', async (t) => {
  const { ticket } = await newServer().check('horse')
  const other = newServer()
  t.like(await other.check('horse', ticket), { ok: true, ticket })
  t.is(other.hashing.computed, 0)
})

test('a ticket does not replace the password, and stored data does not replace the ticket', async (t) => {
  const { ticket } = await newServer().check('horse')
  const { check, hashing } = newServer()
  const ofGuess = ticketOf('guess', Buffer.from(salt, 'hex')).toString('base64')
  for (const given of [ticket, ofGuess, Buffer.from(verifier, 'hex').toString('base64'), ''])
    t.deepEqual(await check('guess', given), { type: 'secret-checked', job: hashing.computed, ok: false })
  t.like(await check('horse', ofGuess), { ok: true, ticket }, 'a stale ticket is replaced')
})

test('repeated logins at one server are hashed once; every wrong guess costs a hash', async (t) => {
  const { check, hashing } = newServer()
  const burst = await Promise.all(Array.from({ length: 50 }, () => check('horse')))
  t.true(burst.every(({ ok }) => ok))
  const before = hashing.computed
  t.true(before <= 2, 'one for each thread')
  t.true((await check('horse')).ok)
  t.is(hashing.computed, before)
  t.false((await check('guess')).ok)
  t.true((await check('horse')).ok)
  t.is(hashing.computed, before + 2, 'after a wrong guess, speed tells nothing about the next')
})
