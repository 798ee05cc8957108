/** `jwp users add --from`: checks or adds a batch of accounts. */
import { randomBytes } from 'node:crypto'
import { maxSecretBytes, utf8Length } from '@jwp/protocol'
import { maxBatchBytes, maxUsersPerBatch, type BatchCheck, type CheckedUser } from '@jwp/protocol/internal'
import type { NewAccount } from '../../core/broker/operators/account-additions.js'
import type { NewSecret } from '../../core/broker/operators/new-secrets.js'
import { isSameVerifier, verifierOf } from '../passwords/scrypt.js'
import { operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'
import type { OperatorAnswer } from './operator-requests.js'

const saltBytes = 16
/** A check that needs scrypt for existing accounts ends after this long, and the caller sends the rest again. */
const checkForMs = 2_000

export function batchRoute({ core, requests }: OperatorServer): OperatorRoute {
  const check = async (accounts: readonly NewAccount[]): Promise<OperatorAnswer> => {
    // Behind a balancer, the previous batch may have gone to a server that is ahead of this one.
    const caughtUp = await requests.ask({ type: 'add-accounts', accounts: [], by: '' })
    if (caughtUp[0] !== 200) return [503, { error: 'this server cannot reach its cluster: try again' }]
    const { accountAdditions } = core()
    const users: CheckedUser[] = []
    const untilMs = performance.now() + checkForMs
    for (const account of accounts) {
      const { stored, whyInvalid, isBanned } = accountAdditions.standingOf(account)
      const ban = isBanned && { isBanned }
      if (whyInvalid !== undefined) users.push({ state: 'invalid', error: whyInvalid })
      else if (stored === undefined) users.push({ state: 'free', ...ban })
      else {
        const isSame = isSameVerifier(await verifierOf(account.secret, stored.salt), stored.verifier)
        users.push({ state: isSame ? 'same' : 'other', ...ban })
        if (performance.now() > untilMs) break
      }
    }
    const { room } = accountAdditions
    return [200, { users, hasFastHash: true, ...(room < Infinity && { room }) } satisfies BatchCheck]
  }
  return {
    path: '/users/batch',
    fields: ['does', 'users'],
    maxBodyBytes: maxBatchBytes,
    change: ({ does, users, by }) => {
      if (does !== 'add' && does !== 'check') throw new Error('the action must be one of add, check')
      if (!Array.isArray(users) || users.length > maxUsersPerBatch)
        throw new Error(`users must be a list of at most ${maxUsersPerBatch}`)
      const random = randomBytes(saltBytes * users.length)
      const accounts = (users as (Record<string, unknown> | null)[]).map((user, k): NewAccount => {
        const username = user?.['username']
        if (typeof username !== 'string' || username === '') throw new Error('a user name is required')
        const salt = random.toString('hex', saltBytes * k, saltBytes * (k + 1))
        return { username, ...newSecretIn(user!, does, salt) }
      })
      return does === 'check'
        ? check(accounts)
        : requests.ask({ type: 'add-accounts', accounts, by: operatorNameIn(by) })
    },
  }
}

/** @throws Error if the fields are invalid */
export function newSecretIn(
  { secret, isRandom = false }: Record<string, unknown>,
  does: string,
  randomSalt = randomBytes(saltBytes).toString('hex'),
): NewSecret {
  if (typeof secret !== 'string' || secret === '') throw new Error(`${does} requires the new password`)
  if (utf8Length(secret) > maxSecretBytes) throw new Error(`a secret has at most ${maxSecretBytes} bytes`)
  if (typeof isRandom !== 'boolean') throw new Error('isRandom must be true or false')
  return isRandom ? { secret, randomSalt } : { secret }
}
