/**
 * Consumer groups lose no job: each is done, becomes a dead letter after all its attempts, or is reported as missed.
 * Where total order is guaranteed, a job repeats only if it failed or was in flight when its member or server was lost.
 */
import { filterMatches, type LinkId, type LogIndex, type ServerMessage } from '@jwp/protocol'
import type { Inspection, ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { GroupPlan } from '../plan/worker-plan.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { JobRun, Membership } from '../processes/groups/records.js'
import type { Worker } from '../processes/groups/worker.js'
import type { ServerProcess } from '../processes/server-process.js'
import { GroupHistory, type LoggedJob } from './group-history.js'
import { GroupOperation } from './group-operation.js'
import { whyGroupsAreBusy } from './groups-at-rest.js'
import { entryKey, skippedKeys, type ShadowLog } from './log-shadow.js'

/** A server tracks a group's lag incrementally after the first query, so query it during the faults too. */
const askEveryMs = 1_000

const isDone = ({ outcome }: JobRun): number => Number(outcome === 'done')
/** The log index at which the job was assigned to its worker. The lease id starts with that index. */
const leasedAt = ({ lease = '' }: JobRun): LogIndex => Number.parseInt(lease)

/**
 * Sorts a job's executions in the order in which they were assigned. A job that is handed back to the group keeps its
 * attempt number, so one attempt can have several executions. The one that was handed back sorts first, even if it
 * reached its worker later and also finished there.
 */
const byHandout = (a: JobRun, b: JobRun): number =>
  a.attempt - b.attempt || isDone(a) - isDone(b) || leasedAt(a) - leasedAt(b) || a.atMs - b.atMs

export class GroupJobs extends GroupOperation implements Observer {
  readonly watchesTopics = true
  readonly judged = { done: 0, dead: 0, repeated: 0, missed: 0 }
  readonly #published = new Map<ClientProcess, number[]>()
  /**
   * For each job execution whose SETTLE the server has read: a log index by which it is committed, or Infinity if it is
   * not yet.
   */
  readonly #loggedBy = new Map<JobRun, LogIndex>()
  /**
   * For each job execution, the worker's group membership in which it reported the outcome. If the job is redelivered
   * after the worker rejoins, the outcome must be reported again.
   */
  readonly #settledIn = new Map<JobRun, Membership>()
  readonly #unlogged = new Map<ServerProcess, JobRun[]>()
  readonly #askedMs = new Map<ServerProcess, number>()
  #hasSnapshot = false
  /** How often a root has declared a server gone, on either side of a partition. */
  #declaredGone = 0
  #applied: LogIndex = 0
  /**
   * By id of a dead server: the cluster's applied index when that server restarted. Unsent entries on its disk can
   * reach the log only after that index.
   */
  readonly #returnedAfter = new Map<string, LogIndex>()

  serverStarted({ host }: ServerProcess): void {
    for (const { id, isAlive } of this.world.servers.filter((each) => each.host === host))
      if (!isAlive && !this.#returnedAfter.has(id)) this.#returnedAfter.set(id, this.#applied)
  }

  serverSends(_server: ServerProcess, _link: LinkId, { type }: ServerMessage): void {
    this.#hasSnapshot ||= type === 'SNAPSHOT'
  }

  serverReports(_server: ServerProcess, { event }: ServerEvent): void {
    if (event === 'users-gone') this.#declaredGone++
  }

  clientPublished(client: ClientProcess, n: number): void {
    if (this.world.plan.workers === undefined && this.world.workers.length === 0) return
    const times = this.#published.get(client) ?? []
    times[n] = this.world.queue.nowMs
    this.#published.set(client, times)
  }

  workerSettled(run: JobRun): void {
    const { server } = run.membership
    this.#loggedBy.set(run, Infinity)
    this.#settledIn.set(run, run.membership)
    this.#unlogged.set(server, [...(this.#unlogged.get(server) ?? []), run])
  }

  serverTurnEnded(server: ServerProcess, { pendingCount, lastIndex, applied }: Inspection): void {
    this.#applied = Math.max(this.#applied, applied)
    if (this.#published.size === 0) return
    const { elapsedMs } = this.world
    if (elapsedMs >= (this.#askedMs.get(server) ?? 0) + askEveryMs) {
      this.#askedMs.set(server, elapsedMs)
      server.core.groups()
    }
    if (pendingCount > 0 || applied < lastIndex) return
    for (const run of this.#unlogged.get(server) ?? [])
      if (run.membership.server === server) this.#loggedBy.set(run, lastIndex)
    this.#unlogged.delete(server)
  }

  judge(log: ShadowLog): void {
    const { workers } = this.world
    for (const worker of workers) this.#judgeWorker(worker)
    const why = whyGroupsAreBusy(this.world)
    if (why !== undefined) return this.accuse('groups come to rest', why)
    for (const group of new Map(workers.map(({ plan }) => [plan.group.name, plan.group])).values())
      this.#judgeGroup(group, log)
  }

  #judgeWorker({ plan: { name, concurrency, group }, memberships, runs, complaints }: Worker): void {
    for (const complaint of complaints) this.accuse('groups follow the protocol', `${name}: ${complaint}`)
    for (const { mostHeld } of memberships)
      if (mostHeld > concurrency)
        this.accuse('no member exceeds its concurrency', `${name} held ${mostHeld} jobs, not ${concurrency}`)
    for (const { key, attempt } of runs)
      if (attempt > group.maxAttempts)
        this.accuse('attempts are limited', `${name} got attempt ${attempt} of ${key}`)
  }

  #judgeGroup(group: GroupPlan, log: ShadowLog): void {
    const workers = this.world.workers.filter(({ plan }) => plan.group.name === group.name)
    const memberships = workers.flatMap((worker) => worker.memberships)
    const history = new GroupHistory(log, group)
    const runsOf = new Map<string, JobRun[]>()
    for (const run of workers.flatMap(({ runs }) => runs).sort(byHandout))
      runsOf.set(run.key, [...(runsOf.get(run.key) ?? []), run])
    const publishedMs = this.#publishedTo(group)
    const { coverage, forks } = this.run
    const isOrdered = forks.all.length === 0
    // The entry that created the group may itself be lost with the servers that had it.
    const isCreationKept = isOrdered || this.world.servers.every(({ isAlive }) => isAlive)
    const sinceMs = Math.min(...memberships.map(({ confirmedAtMs = Infinity }) => confirmedAtMs))
    const isRequired = (key: string): boolean => isCreationKept && (publishedMs.get(key) ?? 0) > sinceMs
    const open: string[] = []
    for (const job of history.jobs) {
      const runs = runsOf.get(job.key) ?? []
      // When the log diverges, both sides assign the jobs that were unfinished at that point, so those may run twice.
      const fork = forks.all.find(
        ({ first, last, keys }) =>
          keys.has(job.key) || (job.index <= last && !history.isDoneBefore(job, first)),
      )
      if (coverage.of('only failed and lost jobs repeat', 'jobs').checksUnless(fork?.excuse))
        this.#judgeRepeats(job, runs, history)
      if (history.deadLetters.has(job.text)) {
        // A merge preserves order only per publisher, so a member's loss may be logged before the job whose attempt it
        // used up.
        const since = fork === undefined ? job.index : 0
        // A member gets jobs until its server has noticed its loss.
        const lost = Math.min(
          memberships.filter(({ lostAtMs }) => lostAtMs !== undefined).length,
          history.lostMembers.filter((index) => index > since).length,
        )
        // The rejoining side's log may have dropped a server's loss, but not the dead letters that followed it.
        const dropped = fork === undefined ? 0 : Math.max(0, this.#declaredGone - history.gone.length)
        this.#judgeDeadLetter(
          job,
          runs,
          lost + dropped + history.gone.filter(({ index }) => index > job.index).length,
          group,
        )
      } else if (runs.some(({ outcome }) => outcome === 'done')) this.judged.done++
      else if (job.index > history.createdAt || isRequired(job.key)) open.push(job.key)
    }
    // Also count as unfinished the jobs that never reached the final log, because the losing side of a partition had
    // dropped them before the merge.
    for (let index = 1; index <= log.entries.length; index++)
      open.push(...skippedKeys(log, index).filter((key) => isRequired(key) && !runsOf.has(key)))
    const { missed } = this.world
      .alive()[0]!
      .core.groups()
      .find(({ name }) => name === group.name)!
    this.#judgeOpen(group, open, missed)
    coverage.of('no job is lost', 'jobs').check(history.jobs.filter(({ key }) => !open.includes(key)).length)
    this.judgeOperation(workers, history, missed)
  }

  /** When each job of this group was published. A simulated publisher of jobs has one topic. */
  #publishedTo({ filter }: GroupPlan): Map<string, number> {
    const all = new Map<string, number>()
    for (const [{ publisher = '', options }, times] of this.#published)
      if (options.topics?.publishTo.some((topic) => filterMatches(filter, topic)) === true)
        times.forEach((atMs, n) => all.set(entryKey(publisher, n), atMs))
    return all
  }

  /** @param open the jobs that are neither done nor dead letters */
  #judgeOpen({ name }: GroupPlan, open: readonly string[], missed: number): void {
    this.judged.missed += open.length
    // Jobs can be lost even if the history is large enough. A server that started from a snapshot must copy the older
    // history from others, which may die first.
    const mayLackHistory = this.#hasSnapshot && this.world.servers.some(({ isAlive }) => !isAlive)
    const { coverage, forks, retention } = this.run
    const excuse =
      mayLackHistory || !this.#isHeldSomewhere
        ? 'the job had left the log, and no history was sure to have it'
        : forks.all[0]?.excuse
    const unexcused = open.filter((key) =>
      coverage.of('no job is lost', 'jobs').checksUnless(retention.hasExpired(key) ? excuse : undefined),
    )
    if (unexcused.length > 0 || open.length > missed)
      this.accuse('no job is lost', `${name} lacks ${open.length}, from ${open[0]} on, and reports ${missed}`)
  }

  /**
   * Whether some server is certain to store every job. That holds if none has a limited history, or if one without a
   * limit has been in the cluster throughout.
   */
  get #isHeldSomewhere(): boolean {
    const { servers, plan } = this.world
    if (plan.servers.every(({ historyBytes }) => historyBytes === undefined)) return true
    const roomy = plan.servers
      .filter(({ historyBytes }) => historyBytes === undefined)
      .map(({ name }) => `${name}#1`)
    return !this.#hasSnapshot && servers.some(({ id, isAlive }) => isAlive && roomy.includes(id))
  }

  /** @param losses the number of lost members and servers, each of which may have cost an attempt */
  #judgeDeadLetter({ text }: LoggedJob, runs: readonly JobRun[], losses: number, group: GroupPlan): void {
    this.judged.dead++
    const failures = runs.filter(({ outcome }) => outcome === 'failed').length
    if (failures + losses < group.maxAttempts)
      this.accuse(
        'a dead letter has used all attempts',
        `"${text}" had ${failures} failures and ${losses} losses, of ${group.maxAttempts} attempts`,
      )
  }

  #judgeRepeats(job: LoggedJob, runs: readonly JobRun[], history: GroupHistory): void {
    const deadLetters = history.deadLetters.get(job.text) ?? 0
    if (deadLetters > history.terms)
      this.accuse('a root publishes a dead letter once', `"${job.text}" has ${deadLetters}`)
    for (const run of deadLetters > 0 ? runs : runs.slice(0, -1)) {
      this.judged.repeated++
      if (!this.#mayRepeat(job, run, runs[runs.indexOf(run) + 1], history))
        this.accuse('only failed and lost jobs repeat', `"${job.text}" went on after attempt ${run.attempt}`)
    }
  }

  #mayRepeat(job: LoggedJob, run: JobRun, next: JobRun | undefined, history: GroupHistory): boolean {
    const loggedBy = this.#settledIn.get(run) === run.membership ? this.#loggedBy.get(run) : undefined
    if (run.outcome !== 'done') return true
    if (loggedBy === undefined) return run.membership.lostAtMs !== undefined
    // A job may repeat if the member's server died before logging the outcome, and the member resumed elsewhere.
    const { id: home, isAlive } = run.membership.server
    // A second server with a copy of the unlogged outcome may have died too. If it restarted only after the job was
    // reassigned, the outcome reached the log too late to prevent the repeat.
    const lateReturns = [...this.#returnedAfter.values()].filter(
      (applied) => next !== undefined && applied >= leasedAt(next),
    )
    const upTo = Math.min(this.#returnedAfter.get(home) ?? Infinity, ...lateReturns)
    const wasLogged = history.isDoneAt(job, home, upTo)
    if (loggedBy === Infinity && !isAlive && !wasLogged) return true
    return history.gone.some(({ server, index }) => server === home && index > job.index && index <= loggedBy)
  }
}
