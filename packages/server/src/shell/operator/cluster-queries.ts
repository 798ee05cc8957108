/** Sends an operator's query to every server of the cluster, and collects the answers. */
import type { DialTls } from '@jwp/lines'
import type { Address, ServerId, ServerStatus } from '@jwp/protocol'
import type { ClusterAnswer } from '@jwp/protocol/internal'
import type { ServerCore } from '@jwp/server/core'
import type { Job } from '../../core/broker/monitoring/job.js'
import type { ServerAnswers, ServerQuery } from '../../core/broker/monitoring/queries.js'
import { absentFrom } from '../watch/network-view.js'
import { StatusLines } from '../watch/status-lines.js'
import { walkNetwork, type StatusTarget, type WalkResult } from '../watch/walk-network.js'
import { jobLimitMs, JobRunner } from './job-runner.js'

export interface Answers<Answer> extends ClusterAnswer {
  /** The answers by server name. */
  readonly answers: ReadonlyMap<string, Answer>
}

interface ClusterQueriesNeeds {
  readonly core: () => ServerCore
  readonly self: () => Address
  readonly tls: DialTls | undefined
}

/** Idle links are closed after this long, before the peer would time them out. */
const idleMs = 30_000

export class ClusterQueries {
  readonly #jobs = new JobRunner()
  readonly #connections: StatusLines
  #idle: NodeJS.Timeout | undefined

  constructor(private readonly needs: ClusterQueriesNeeds) {
    this.#connections = new StatusLines(needs.tls)
  }

  /** Runs a job on this server. @throws Busy */
  run<Result>(job: Job<Result>): Promise<Result> {
    return this.#jobs.run(job)
  }

  /** Answers another server's query. The query and the answer are JSON. */
  readonly answer = async (query: string): Promise<string> =>
    JSON.stringify(await this.run(this.needs.core().queries.answer(JSON.parse(query) as ServerQuery)))

  /** Collects the status of every server. `visit` is called as soon as one has answered. */
  walk(visit?: (status: ServerStatus, target: StatusTarget, isSelf: boolean) => void): Promise<WalkResult> {
    const { core, self } = this.needs
    clearTimeout(this.#idle)
    this.#idle = setTimeout(() => this.#connections.close(), idleMs).unref()
    return walkNetwork([self()], async (target) => {
      const isSelf =
        target.port === self().port && target.secret === self().secret && target.host === self().host
      const status = isSelf ? core().status() : await this.#connections.ask(target)
      visit?.(status, target, isSelf)
      return status
    })
  }

  async askAll<Query extends ServerQuery>(query: Query): Promise<Answers<ServerAnswers[Query['ask']]>> {
    const text = JSON.stringify(query)
    const answers = new Map<string, ServerAnswers[Query['ask']]>()
    const failures = new Map<string, string>()
    const asked = new Map<ServerId, Promise<unknown>>()
    const walk = await this.walk((status, target, isSelf) => {
      // A server can be known under several addresses.
      if (asked.has(status.id)) return
      const answer = isSelf ? this.answer(text) : this.#connections.query(target, text, jobLimitMs + 2_000)
      asked.set(
        status.id,
        answer
          .then((json) => answers.set(status.name, JSON.parse(json) as ServerAnswers[Query['ask']]))
          .catch((error: unknown) => failures.set(status.name, (error as Error).message)),
      )
    })
    await Promise.all(asked.values())
    const unanswered = [...new Map([...absentFrom(walk), ...failures])]
      .filter(([server]) => !answers.has(server))
      .map(([server, reason]) => ({ server, reason }))
    return { answers, unanswered: unanswered.sort((a, b) => (a.server < b.server ? -1 : 1)) }
  }

  close(): void {
    clearTimeout(this.#idle)
    this.#jobs.close()
    this.#connections.close()
  }
}
