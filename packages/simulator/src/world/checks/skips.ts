/**
 * Checks `skip` entries, which declare messages lost when diverged logs are merged. They may cover only messages that
 * were logged on the losing side, and expired there before the merge.
 */
import { Checker } from './checker.js'
import { skippedKeys, type ShadowLog } from './log-shadow.js'

export const expiredApart = 'a split of the cluster outlasted the retention'

export class Skips extends Checker {
  /**
   * Checks the `skip` entries. Returns the keys of the entries that the final log may lack, because they expired on a
   * diverged log branch before it was merged.
   */
  judge(log: ShadowLog): ReadonlySet<string> {
    const { coverage, forks, retention, shadow } = this.run
    const mayBeLost = (key: string): boolean => retention.hasExpired(key) && forks.holding(key) !== undefined
    const excused = new Set([...shadow.goneWithoutTrace].filter(mayBeLost))
    const guarantee = 'a merge skips only expired entries'
    for (let index = 1; index <= log.entries.length; index++) {
      // A `skip` also covers an expired session's messages that are in the log, and those are not lost.
      const lost = skippedKeys(log, index).filter((key) => !log.indexByKey.has(key))
      coverage.of(guarantee, 'entries').check(lost.length)
      for (const key of lost.filter(mayBeLost)) excused.add(key)
      const early = lost.filter((key) => !excused.has(key))
      if (early.length > 0)
        this.accuse(guarantee, `the skip at ${index} discards ${early.length} others, from ${early[0]} on`)
    }
    return excused
  }
}
