/**
 * Checks that a publisher which returns after its session expired causes no duplicates, and that no logged message is
 * reported as lost.
 */
import { Checker } from './checker.js'
import { skippedKeys, type ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

const guarantee = 'an expired session repeats nothing'

export class ExpiredSessions extends Checker {
  judge(log: ShadowLog): void {
    const { coverage, shadow } = this.run
    const expiries = log.entries.reduce((sum, { expires }) => sum + expires.length, 0)
    coverage.of(guarantee, 'expiries').check(expiries)
    for (const key of shadow.loggedAgain) this.accuse(guarantee, `${key} was logged twice`)
    for (const [k, { kind, body }] of log.entries.entries()) {
      if (kind !== 'skip' || (jsonOf(body) as unknown[]).includes('expired')) continue
      const logged = skippedKeys(log, k + 1).find((key) => log.indexByKey.has(key))
      if (logged !== undefined)
        this.accuse('an expired session causes no gap', `the skip at ${k + 1} reports ${logged} as lost`)
    }
  }
}
