/** Where no server has lost a range, a `removed` gap means that the walk lacks a message that it had yet to pass. */
import type { Walk } from '../processes/history-reader.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { keysOf, nameOf, spansOf } from './page-spans.js'
import { takes } from './takes.js'

export class HistoryGaps extends Checker {
  /** @returns how many gaps were judged */
  judge(walks: readonly Walk[], { entries }: ShadowLog): number {
    let judged = 0
    for (const walk of walks) {
      const had = new Set(keysOf(walk.pages))
      for (const { page, low } of spansOf(walk)) {
        if (page.end.gap !== 'removed') continue
        judged++
        const isLacking = entries.some(
          ({ key, topic, timestamp }) => timestamp > low && takes(walk.filter, topic) && !had.has(key),
        )
        if (!isLacking)
          this.accuse('a gap has a cause', `${nameOf(walk)} at ${page.server.id} lacks nothing after ${low}`)
      }
    }
    return judged
  }
}
