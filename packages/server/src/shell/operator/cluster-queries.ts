/** Sends an operator's query to every server of the cluster, and collects the answers. */
import type { DialTls } from '@jwp/lines'
import type { Address, MachineFacts, ServerId, ServerStatus } from '@jwp/protocol'
import type { ClusterAnswer } from '@jwp/protocol/internal'
import type { ServerCore } from '@jwp/server/core'
import type { Job } from '../../core/broker/monitoring/job.js'
import type { ServerAnswers, ServerQuery } from '../../core/broker/monitoring/queries.js'
import { absentFrom } from '../watch/network-view.js'
import { StatusLines } from '../watch/status-lines.js'
import { isAt, walkNetwork, type StatusTarget, type WalkResult } from '../watch/walk-network.js'
import { jobLimitMs, JobRunner } from './job-runner.js'

export interface Answers<Answer> extends ClusterAnswer {
  /** The answers by server name. */
  readonly answers: ReadonlyMap<string, Answer>
}

interface ClusterQueriesNeeds {
  readonly core: () => ServerCore
  readonly self: () => Address
  readonly machine: () => MachineFacts
  readonly tls: DialTls | undefined
  readonly issueTicket: () => string
  /** Spends a login code of the live page, and returns whether it was unused. */
  readonly spendCode: (code: string) => boolean
}

/** The queries that the shell answers itself. */
type ShellQuery = { readonly ask: 'ticket' } | { readonly ask: 'spend-code'; readonly code: string }
type AnswerTo = ServerAnswers & { readonly ticket: string; readonly 'spend-code': boolean }

export class NoSuchServer extends Error {}

/** Idle links are closed after this long, before the peer would time them out. */
const idleMs = 30_000
const shellQueryLimitMs = 2_000

export class ClusterQueries {
  readonly #jobs = new JobRunner()
  readonly #connections: StatusLines
  /** Where the latest walks have found each server, by name. */
  #targets = new Map<string, StatusTarget>()
  #idle: NodeJS.Timeout | undefined

  constructor(private readonly needs: ClusterQueriesNeeds) {
    this.#connections = new StatusLines(needs.tls)
  }

  /** Runs a job on this server. @throws Busy */
  run<Result>(job: Job<Result>): Promise<Result> {
    return this.#jobs.run(job)
  }

  /** Answers another server's query. The query and the answer are JSON. */
  readonly answer = async (text: string): Promise<string> => {
    const query = JSON.parse(text) as ServerQuery | ShellQuery
    if (query.ask === 'ticket') return JSON.stringify(this.needs.issueTicket())
    if (query.ask === 'spend-code') return JSON.stringify(this.needs.spendCode(query.code))
    return JSON.stringify(await this.run(this.needs.core().queries.answer(query)))
  }

  /** Collects the status of every server. `visit` is called as soon as one has answered. */
  async walk(
    visit?: (status: ServerStatus, target: StatusTarget, isSelf: boolean) => void,
  ): Promise<WalkResult> {
    const { core, self, machine } = this.needs
    const found = new Map<string, StatusTarget>()
    const walk = await walkNetwork([self()], async (target) => {
      const isSelf = isAt(self(), target)
      const status = isSelf ? { ...core().status(), machine: machine() } : await this.#ask(target)
      found.set(status.name, target)
      visit?.(status, target, isSelf)
      return status
    })
    this.#targets = found
    return walk
  }

  /**
   * Finds a server by its name or its `host:port`. It has answered just now, so it can be asked for a ticket.
   * @throws NoSuchServer, or an Error with the reason why it cannot be reached
   */
  async find(server: string): Promise<StatusTarget | 'here'> {
    if (server === this.needs.self().name) return 'here'
    const known = this.#targets.get(server)
    // A server that has failed at its known address may have returned at another.
    const status = known && (await this.#ask(known).catch(() => undefined))
    if (status?.name === server) return known!
    return new Promise((resolve, reject) => {
      // Do not wait for the end of the walk, which a hung server delays.
      void this.walk(({ name, hostname, port }, target, isSelf) => {
        if (server === name || server === `${hostname}:${port}`) resolve(isSelf ? 'here' : target)
      }).then((walk) => {
        const reason = new Map(absentFrom(walk)).get(server)
        reject(reason === undefined ? new NoSuchServer(`no server is named ${server}`) : new Error(reason))
      })
    })
  }

  /** Call after `find`. */
  async ticketOf(target: StatusTarget): Promise<string> {
    const query = JSON.stringify({ ask: 'ticket' } satisfies ShellQuery)
    return JSON.parse(await this.#connections.query(target, query, shellQueryLimitMs)) as string
  }

  /** Spends a login code on the other servers, and resolves with whether none of them had seen it. */
  async spendElsewhere(code: string): Promise<boolean> {
    const { answers } = await this.askAll({ ask: 'spend-code', code })
    return [...answers].every(([server, isUnused]) => isUnused || server === this.needs.self().name)
  }

  async askAll<Query extends ServerQuery | ShellQuery>(
    query: Query,
  ): Promise<Answers<AnswerTo[Query['ask']]>> {
    const text = JSON.stringify(query)
    const answers = new Map<string, AnswerTo[Query['ask']]>()
    const failures = new Map<string, string>()
    const asked = new Map<ServerId, Promise<unknown>>()
    const walk = await this.walk((status, target, isSelf) => {
      // A server can be known under several addresses.
      if (asked.has(status.id)) return
      const answer = isSelf ? this.answer(text) : this.#connections.query(target, text, jobLimitMs + 2_000)
      asked.set(
        status.id,
        answer
          .then((json) => answers.set(status.name, JSON.parse(json) as AnswerTo[Query['ask']]))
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

  #ask(target: StatusTarget): Promise<ServerStatus> {
    clearTimeout(this.#idle)
    this.#idle = setTimeout(() => this.#connections.close(), idleMs).unref()
    return this.#connections.ask(target)
  }
}
