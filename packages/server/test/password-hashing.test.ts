/** Which of the shell's password checks need to compute a hash. */
import { scryptSync } from 'node:crypto'
import test from 'ava'
import type { ServerInput } from '@jwp/server/core'
import { SecretHashing } from '#dist/shell/passwords/secret-hashing.js'

const salt = '00112233445566778899aabbccddeeff'
/** The password hash, in the format that every release stores. */
const verifier = scryptSync('horse', Buffer.from(salt, 'hex'), 32).toString('hex')
/** The login ticket that release 2d5258b8 issues for this password and salt. */
const releasedTicket = [
  'mKam+zO4Qgl0DAA4gQV4NmyB8pUpC//rExf21hNWuQeW7jJYLjwCQeSxhuiC/5nzpYZf51wbX0Zkqn7T1jsEuIo15307O1b+DkfP',
  'rqvOwwENoDakvBO60edliz8tnSnh0I36bHYGArouHtjfK6XcgGYXZ2Yj5RSY5g7+X5zAgdUZvsfQiGNtzc/xynG+6pDVDZBIzQ0d',
  'Qq+h2CBu0YDYvhL8NaYe2sliK7GZkGXeuRcCdeL/elCrhSm2u0yOxCO5LNpasrntQoYk1tOda7j04ZJddRfBF0VoOE1LWK43BnVQ',
  '6lGilxks0e36wTUF9IfFZNMaqUAYAxWUFFpLqtFvIZsvKxF8TXrNMZl1XERgQXB9fvU95nFZja9UTJaYdwMhsGVyYWksZ8yzDz7f',
  'BocXDlP8Nl0iZe9IhaGstofLfgixAex34JcS5EOKPXwye5u9EYBH1N4+vn02Cb8TY+sd8nUXqxfYReHAEIDb2y7pXQuu5GWfR58v',
  'Qi1GkYqgRFL1B4hUqfp3qcMOgalijOxLC1PS7kUS1Bu3oc3hGvUhBwzUT2jRtow7KwaBQPK+g3Zih0YFq0RO0YSDGgfVgkYJfd9x',
  'PChxeZ9cI18U+mT5uO9Ft2oZnmynAY9iAsHarj2n+rAzCZgsVzvOwuXhH5Va2ty1BXonBGl4QAsFEQNx4LMsQpXmbacaNWBzvy0W',
  '/YlYOXr8KSYdnRiM3IrsiXXKv+rJ6TCubhFv8laeS61QkJaXIqA2Bq0Q2gGN0k+8nCQcX1AzrujtpClKFUOW/aJgUQs0UMUOcQG/',
  'IGeaVy3hNj8La40C/gimtn2G81DWmNgMKhSflqIBhdAboADz4pQEkJYMAjv7S4kl5U1w9vHzsgXIOrz1oI+OZqFVGZ133MUXEevL',
  'phsNQiKWz7/+QL0fHYp9LZw99XrMOl7y8DK6rePmOohubHfW+3sJIb8jI+fFBf9Kco2MGDNz6WhZwRZ9dQMIAraYHDebDR6Bi6RY',
  '5g2wudHuiVK7zlpXzuCC2jMmXzNoHO5q5iLte7EYhoX47ZEPg1X7qdhQ3umv97s/adgDDMz9aOw2xsSREOVXk/mqfIUd8aI6I/YV',
  'hmCIEQRG8dCfE7wvjZCvNEksnBeIYv6uL3jQ5jiX+4kjrh1fTdldqQDAYrM2nYuKvyFdgYr/POvq3G4zk0S9bm+4WTWQuA7uYGo3',
  'P1GAi37s/Q7CGwhr9b7eHMo+XKsx8NhIxSh8wjmeYeEBLFrd8wx/r0WSl/Y7BVcYrh9SinjHiDxfE5IeNiaLzyD+WZ4hoKESzC3M',
  'PGSXiq36qRONn5u2bpUxDZSrf9/f5oL1S8en9mSN38HajXcFQJoZJgHUG0YOhVpD4A==',
].join('')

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

test('a login ticket from release 2d5258b8 saves hashing the password, but does not replace it', async (t) => {
  const { check, hashing } = newServer()
  const { ok, ticket } = await check('horse', releasedTicket)
  t.true(ok)
  t.regex(ticket!, /^[\w-]{43}$/)
  t.is(hashing.computed, 0)
  for (const given of [releasedTicket, Buffer.from(verifier, 'hex').toString('base64'), ''])
    t.false((await check('guess', given)).ok)
  t.true((await check('horse', 'stale')).ok)
})

test('concurrent logins with the same password hash it only once, and each gets its own ticket for later logins', async (t) => {
  const { check, hashing } = newServer()
  const burst = await Promise.all(Array.from({ length: 2_000 }, () => check('horse')))
  t.true(burst.every(({ ok }) => ok))
  t.is(new Set(burst.map(({ ticket }) => ticket)).size, 2_000)
  t.true((await check('horse')).ok)
  t.is(hashing.computed, 1)
})

test('every wrong password is hashed in full, without a shortcut through the cache', async (t) => {
  const { check, hashing } = newServer()
  await check('horse')
  t.false((await check('guess')).ok)
  t.true((await check('horse')).ok)
  t.is(hashing.computed, 3, 'after a wrong guess, speed tells nothing about the next')
})
