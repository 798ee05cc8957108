/**
 * Checks the passwords that operators set. Only one that is declared random gets the fast hash. A batch of
 * accounts is confirmed only if each of them has its password.
 */
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import { isFastSalt, verifierOf } from '../processes/password-hash.js'
import type { OperatorAnswer, ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export class RandomPasswords extends Checker implements Observer {
  readonly judged = { fastHashes: 0, batches: 0 }

  serverTurnEnded(server: ServerProcess, { user }: Inspection): void {
    if (!server.isAlive) return
    for (const { username, randomSecrets } of this.world.members) {
      const account = user(username)
      if (account === undefined || !isFastSalt(account.salt)) continue
      this.judged.fastHashes++
      if (!randomSecrets.some((secret) => this.#isPasswordOf(account, secret)))
        this.accuse('a chosen password gets the slow hash', `${username} has a fast one at ${server.id}`)
    }
  }

  serverAnswersOperator(by: ServerProcess, { index, request }: OperatorAnswer): void {
    const batch = this.world.batches.get(request)
    if (index === undefined || batch === undefined) return
    this.judged.batches++
    for (const { username, secret } of batch) {
      const account = by.core.inspect().user(username)
      if (account !== undefined && this.#isPasswordOf(account, secret)) continue
      // The same turn may have applied a later change.
      if (by.core.inspect().applied > index) continue
      this.accuse('a confirmed account has its password', `${username}, added at ${by.id}`)
    }
  }

  #isPasswordOf(
    { salt, verifier }: { readonly salt: string; readonly verifier: string },
    secret: string,
  ): boolean {
    return verifierOf(this.world.platform, salt, secret) === verifier
  }
}
