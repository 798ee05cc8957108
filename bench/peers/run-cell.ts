/** Runs one measurement in a child process, and then kills all processes that it started. */
import { spawn, type ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { CellResult } from './cell.js'
import type { Row } from './rows.js'
import { smallLog } from './workloads/steady-state.js'
import type { CellOptions } from './workloads/workload.js'

const cellFile = fileURLToPath(new URL('cell.js', import.meta.url))
const defaultLimitSeconds = 180
let running: ChildProcess | undefined

/**
 * Run only one cell at a time, or they would disturb each other.
 * @param jwpFile the `jwp` script of another commit
 */
export function runCell(row: Row, options: CellOptions, jwpFile?: string): Promise<CellResult> {
  // Use a separate process group, so that a hung cell can be killed together with its servers.
  const child = spawn(process.execPath, [cellFile, row.id, JSON.stringify(options)], {
    stdio: ['ignore', 'pipe', 'inherit'],
    detached: true,
    env: { ...(options.hasDefaultLimits !== true && smallLog), ...process.env, BENCH_JWP_FILE: jwpFile },
  })
  running = child
  let output = ''
  let isLate = false
  child.stdout.on('data', (chunk: Buffer) => {
    output += chunk.toString()
  })
  const { limitSeconds = defaultLimitSeconds } = row
  const limitMs = (limitSeconds + (options.seconds ?? 0) + (options.warmUpSeconds ?? 0)) * 1_000
  const timeout = setTimeout(() => {
    isLate = true
    endRunningCell()
  }, limitMs)
  return new Promise((resolve) => {
    child.once('close', () => {
      clearTimeout(timeout)
      endRunningCell()
      running = undefined
      resolve(resultOf(output, isLate ? `no result in ${limitMs / 1_000} s` : 'no result'))
    })
  })
}

export function endRunningCell(): void {
  if (running?.pid === undefined) return
  try {
    process.kill(-running.pid, 'SIGKILL')
  } catch {
    // The process group has already exited.
  }
}

function resultOf(output: string, otherwise: string): CellResult {
  try {
    return JSON.parse(output.trim().split('\n').at(-1) ?? '') as CellResult
  } catch {
    return { error: otherwise }
  }
}
