/** The folder in which a rehearsal keeps its plan, its samples and its clients' observations. */
import { createReadStream, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Standstill } from '@jwp/cli/dist/actions/chaos/fleet/machine-watch.js'
import { audit, type Conditions, type Verdict } from '#support/rehearsal/audit.js'
import type { Observation } from '#support/rehearsal/observations.js'
import type { Sample } from './samples.js'
import type { FaultKind } from './schedule.js'

export interface RehearsalOptions {
  readonly minutes: number
  readonly seed: number
  readonly devices: number
  /** The states that the whole fleet publishes per second. */
  readonly rate: number
  readonly isStrict: boolean
  readonly upgrades: boolean
  readonly kinds: readonly FaultKind[]
  /** The `jwp` script that the servers run, if it is not this checkout's. */
  readonly program: string | undefined
  /** The folder for pictures of the live page. */
  readonly screenshots: string | undefined
}

export interface RunRecord extends RehearsalOptions, Conditions {
  readonly startMs: number
  /** The server that was not restarted in the second half. */
  readonly survivor: string
  readonly samples: readonly Sample[]
  readonly cores: number
  /** The whole machine's load between two samples. */
  readonly busyCores: readonly number[]
  readonly standstills: readonly Standstill[]
}

export const runFile = (folder: string): string => join(folder, 'run.json')

export const readRun = (folder: string): RunRecord =>
  JSON.parse(readFileSync(runFile(folder), 'utf8')) as RunRecord

export async function auditFolder(folder: string): Promise<Verdict> {
  const observations: Observation[] = []
  for (const file of readdirSync(join(folder, 'observations')))
    for await (const line of createInterface(createReadStream(join(folder, 'observations', file))))
      // A program may be writing its last line.
      if (line.endsWith('}')) observations.push(JSON.parse(line) as Observation)
  return audit(observations, readRun(folder))
}
