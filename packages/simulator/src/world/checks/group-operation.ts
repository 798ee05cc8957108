/**
 * Checks that moving a group member costs no attempt, that jobs suspected of crashing workers starve no others, and
 * that members are told of missed jobs.
 */
import type { JobRun, Move } from '../processes/groups/records.js'
import type { Worker } from '../processes/groups/worker.js'
import { simulatedTiming } from '../simulated-timing.js'
import type { GroupHistory } from './group-history.js'
import { GroupRights } from './group-rights.js'

/**
 * Jobs suspected of crashing a worker alternate with new jobs, except after a failover, when the new root does not know
 * which kind is next.
 */
const maxSuspectsInARow = 3

export class GroupOperation extends GroupRights {
  /** @param workers the workers of one consumer group that has no jobs left */
  protected judgeOperation(workers: readonly Worker[], history: GroupHistory, missed: number): void {
    const unplanned = this.world.workers
      .flatMap(({ memberships }) => memberships)
      .filter(({ lostAtMs, isMoved }) => lostAtMs !== undefined && isMoved !== true)
      .reduce((sum, { isStopping }) => sum + (isStopping ? 2 : 1), 0)
    if (history.lostMembers.length > unplanned)
      this.accuse(
        'a planned move costs no attempt',
        `${history.lostMembers.length} members count as lost, not ${unplanned}`,
      )
    for (const { plan, membership } of workers)
      if (plan.resumes === true && membership!.missed < missed)
        this.accuse(
          'members are told of missed jobs',
          `${plan.name} knows ${membership!.missed} of ${missed}`,
        )
    const counter = this.run.coverage.of('moves and suspect jobs hold up no group', 'groups')
    if (!counter.checksUnless(this.run.forks.all[0]?.excuse)) return
    for (const worker of workers) for (const move of worker.moves) this.#judgeMove(worker, move, history)
    // Check that jobs suspected of crashing workers alternate with new jobs. This needs a single worker, since others
    // could take the new jobs. It also needs the default log size, since jobs that must be read from the history may be
    // delayed.
    if (workers.length === 1 && this.world.plan.limits?.retentionBytes === undefined)
      this.#judgeTurns(workers[0]!, history)
  }

  #judgeMove(
    { plan, runs }: Worker,
    { from, tookMs, dropped }: Move,
    { gone, hasObstacles }: GroupHistory,
  ): void {
    // A redirected worker need not keep its jobs if it resumed slowly, or a server could not deliver some job. Nor if a
    // server was declared dead, since the jobs may then have been revoked before the redirect.
    if (tookMs > simulatedTiming.movedWithinMs / 2 || hasObstacles || gone.length > 0) return
    for (const run of dropped) {
      const what = `${plan.name} ran ${run.key} when ${from.server.id} redirected it`
      if (runs.some(({ overlaps }) => overlaps === run))
        this.accuse('a move starts no second run in one worker', what)
      else this.accuse('a member that resumes keeps its jobs', what)
    }
  }

  /**
   * A job suspected of crashing workers is run with no other job beside it. Checks that a series of such jobs does not
   * starve a new job that is waiting.
   */
  #judgeTurns({ plan, runs }: Worker, { jobs }: GroupHistory): void {
    if (plan.concurrency === 1 || plan.resumes !== true) return
    let streak: JobRun[] = []
    const failures = new Map<string, number>()
    for (const run of runs) {
      // A job whose handler reported a failure in every earlier attempt is not suspected of crashing workers. It runs
      // beside others, and before new jobs.
      const failed = failures.get(run.key) ?? 0
      if (run.outcome === 'failed') failures.set(run.key, failed + 1)
      if (run.membership !== streak[0]?.membership) streak = []
      const [first] = streak
      if (run.attempt === 1 && first !== undefined && streak.length > maxSuspectsInARow) {
        // A lease id starts with the log index at which its job was assigned.
        const waited = (jobs.find(({ key }) => key === run.key)?.index ?? Infinity) < parseInt(first.lease!)
        if (waited)
          this.accuse('suspects starve no job', `${run.key} waited for ${streak.length} jobs that ran alone`)
      }
      streak = run.attempt > failed + 1 && run.beganAlone ? [...streak, run] : []
    }
  }
}
