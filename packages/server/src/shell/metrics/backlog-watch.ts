/** Repeats the core's survey of backlogs, so that every status has a recent one without waiting for it. */
import type { BacklogSurvey } from '../../core/broker/monitoring/backlogs/backlog-survey.js'
import type { Job } from '../../core/broker/monitoring/job.js'
import { Busy, type JobRunner } from '../operator/job-runner.js'

/** A survey is followed by a pause of at least this many times its duration. */
const restFactor = 10
const maxPauseMs = 300_000

export class BacklogWatch {
  #timer: NodeJS.Timeout | undefined
  #unfinished: Job<void> | undefined
  #isClosed = false

  constructor(
    private readonly survey: Pick<BacklogSurvey, 'pauseMs' | 'run'>,
    private readonly jobs: Pick<JobRunner, 'run'>,
    private readonly warn: (info: string) => void,
  ) {
    this.#pause(0)
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  #pause(restMs: number): void {
    const pauseMs = Math.min(maxPauseMs, Math.max(this.survey.pauseMs, restMs))
    if (!this.#isClosed) this.#timer = setTimeout(() => void this.#continue(), pauseMs).unref()
  }

  async #continue(): Promise<void> {
    const startMs = performance.now()
    try {
      await this.jobs.run((this.#unfinished ??= this.survey.run()))
      this.#unfinished = undefined
      this.#pause(restFactor * (performance.now() - startMs))
    } catch (error) {
      // A survey that outlasts a query's time limit goes on later, or a large cluster would never be warned.
      if (error instanceof Busy) return this.#pause(0)
      this.#unfinished = undefined
      this.warn(`cannot check the backlogs: ${(error as Error).stack ?? String(error)}`)
      this.#pause(maxPauseMs)
    }
  }
}
