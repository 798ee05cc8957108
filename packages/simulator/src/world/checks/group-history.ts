/** What the final log says about one consumer group. */
import { filterMatches, type GoneBody, type LogIndex } from '@jwp/protocol'
import type { GroupPlan } from '../plan/worker-plan.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

export interface LoggedJob {
  readonly key: string
  readonly index: LogIndex
  /** Unique in a run. A dead letter has the text of its job. */
  readonly text: string
}

export class GroupHistory {
  readonly jobs: LoggedJob[] = []
  /** How many there are of each text. */
  readonly deadLetters = new Map<string, number>()
  /** Where a root declared a server gone. */
  readonly gone: { readonly server: string; readonly index: LogIndex }[] = []
  /** Where a server logged that it had lost a member. */
  readonly lostMembers: LogIndex[] = []
  /** The index of the first member's entry. */
  readonly createdAt: LogIndex = Infinity
  readonly terms: number = 0

  constructor({ entries }: ShadowLog, { name, filter }: GroupPlan) {
    for (const [k, { kind, key, topic, body }] of entries.entries()) {
      const index = k + 1
      if (kind === 'marker') this.terms++
      else if (kind === 'gone') this.gone.push({ server: (jsonOf(body) as GoneBody).server, index })
      else if (kind === 'group') {
        for (const operation of jsonOf(body) as { name?: string; isLost?: boolean }[]) {
          if (operation.name === name) this.createdAt = Math.min(this.createdAt, index)
          if (operation.isLost === true) this.lostMembers.push(index)
        }
      } else if (kind === 'activity' && topic !== undefined) {
        const { text } = (jsonOf(body) as { activity: { text: string } }).activity
        if (topic.startsWith(`$dead/${name}/`))
          this.deadLetters.set(text, (this.deadLetters.get(text) ?? 0) + 1)
        else if (filterMatches(filter, topic)) this.jobs.push({ key, index, text })
      }
    }
  }
}
