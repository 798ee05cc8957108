/** What the final log says about one consumer group. */
import { filterMatches, type GoneBody, type LogIndex } from '@jwp/protocol'
import type { GroupPlan } from '../plan/worker-plan.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

export interface LoggedJob {
  readonly key: string
  readonly index: LogIndex
  /** The job's payload, which is unique in a run. A dead letter has the text of its job. */
  readonly text: string
}

interface Operation {
  readonly group: string
  readonly name?: string
  readonly isLost?: boolean
  readonly outcome?: string
  readonly indexes?: readonly LogIndex[]
}

export class GroupHistory {
  readonly jobs: LoggedJob[] = []
  /** The number of dead letters for each job text. */
  readonly deadLetters = new Map<string, number>()
  /** The log entries in which a root declared a server gone. */
  readonly gone: { readonly server: string; readonly index: LogIndex }[] = []
  /** The indexes at which a server logged the loss of a member. */
  readonly lostMembers: LogIndex[] = []
  /** Whether a server returned any job undelivered, because it lacked the message or the ACLs denied it. */
  readonly hasObstacles: boolean = false
  /** The log index at which the first consumer joined, and so created the group. */
  readonly createdAt: LogIndex = Infinity
  readonly terms: number = 0
  readonly #done = new Map<string, LogIndex>()
  readonly #lastDone = new Map<LogIndex, LogIndex>()

  constructor({ entries }: ShadowLog, { name, filter }: GroupPlan) {
    let id: string | undefined
    // A group that was created on both sides of a partition has several ids.
    const ids = new Set<string>()
    for (const [k, { kind, key, publisher, topic, body }] of entries.entries()) {
      const index = k + 1
      if (kind === 'marker') this.terms++
      else if (kind === 'gone') this.gone.push({ server: (jsonOf(body) as GoneBody).server, index })
      else if (kind === 'group') {
        for (const operation of jsonOf(body) as Operation[]) {
          if (operation.name === name) ids.add((id = operation.group))
          if (operation.outcome === 'done' && ids.has(operation.group))
            for (const key of operation.indexes?.map((job) => `${job} ${publisher}`) ?? [])
              if (!this.#done.has(key)) this.#done.set(key, index)
          if (operation.outcome === 'done' && operation.group === id)
            for (const job of operation.indexes ?? []) this.#lastDone.set(job, index)
          if (operation.name === name) this.createdAt = Math.min(this.createdAt, index)
          if (operation.outcome === 'lacked' || operation.outcome === 'denied') this.hasObstacles = true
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

  /** Whether the job was last logged as done before this index. */
  isDoneBefore({ index }: LoggedJob, end: LogIndex): boolean {
    return (this.#lastDone.get(index) ?? Infinity) < end
  }

  /** Whether that server has logged the job as done for this group, up to this index. */
  isDoneAt({ index }: LoggedJob, server: string, upTo: LogIndex = Infinity): boolean {
    const at = this.#done.get(`${index} ${server}`)
    return at !== undefined && at <= upTo
  }
}
