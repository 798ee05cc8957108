/**
 * Compares JWP with other brokers: `npm run bench -- [--rows w1,w2] [--systems jwp,nats] [--runs N] [--json]`. A row is
 * a workload, and a cell is one run of it on one system. See README.md in this folder.
 */
import { cpus } from 'node:os'
import { parseArgs } from 'node:util'
import { jwpFileOf } from '../processes.js'
import { isMeasurable, untilQuiet } from './machine-use.js'
import { pageRows, writePage } from './page.js'
import { endRunningCell, runCell } from './run-cell.js'
import { rows, whyMissing, type Row } from './rows.js'
import { drawRow, linesOf, type Cell, type RowResult } from './table.js'
import { defaultWarmUpSeconds } from './workloads/steady-state.js'

export const peersUsage = `npm run bench -- [peers] [options]                 JWP beside what is installed, with ratios
  --rows w1,w2      some rows (default: all; --list shows them)
  --systems jwp     some systems (default: all that are installed)
  --beside COMMIT   also measure that commit's servers, as SYSTEM@COMMIT, in the same rounds
  --page            the rows of docs/reference/benchmarks.md; rewrites its table and plot (about an hour); with --rows, only those
  --runs N          interleaved rounds over all rows and systems (default: 3)
  --warm-up S       seconds of load before a cell measures (default: ${defaultWarmUpSeconds})
  --default-limits  JWP's log holds 256 MiB and 10 minutes, not 16 MiB and 20 s; it is full after --warm-up 660
  --seconds S       how long each cell measures (default: what its row takes)
  --quiet S         wait so long, in seconds, for a quiet machine before each cell (default: 20)
  --cpu-prof DIR    servers of JWP write a profile there when they end
  --json            figures and cells as JSON
  --list            rows and systems, and what is missing
Progress goes to stderr.
`

interface Plan {
  readonly rows: readonly Row[]
  readonly beside: string | undefined
  readonly runs: number
  readonly warmUpSeconds: number
  readonly hasDefaultLimits: boolean
  readonly seconds: number | undefined
  readonly quietSeconds: number
  readonly cpuProfiles: string | undefined
  readonly json: boolean
  readonly isPage: boolean
}

/** @returns the exit code */
export async function runPeers(argv: readonly string[]): Promise<number> {
  let plan: Plan | 'list' | 'help'
  try {
    plan = planOf(argv)
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n${peersUsage}`)
    return 2
  }
  if (plan === 'help' || plan === 'list') {
    process.stdout.write(plan === 'help' ? peersUsage : listRows())
    return 0
  }
  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => {
      interruption.abort()
      endRunningCell()
    })
  const results = await measure(plan, interruption.signal)
  const machine = `${cpus().length} processors, Node ${process.versions.node}`
  process.stdout.write(
    plan.json
      ? `${JSON.stringify({ machine, rows: results.map(toJson) }, null, 2)}\n`
      : `${machine}\n\n${results.map(drawRow).join('\n\n')}\n`,
  )
  if (interruption.signal.aborted) return 130
  if (results.some(({ cells }) => cells.some(({ result }) => 'error' in result))) return 1
  if (plan.isPage)
    writePage(results, `${machine}: median of ${plan.runs} runs, ${plan.warmUpSeconds} s of warm-up`)
  return 0
}

/**
 * Interleaves all rows and systems in each round, so that drifting conditions affect them equally. An interruption
 * returns the results so far.
 */
async function measure(plan: Plan, interruption: AbortSignal): Promise<RowResult[]> {
  if (plan.beside !== undefined) await jwpFileOf(plan.beside)
  const all = plan.rows.map((row) => {
    const missing = row.systems.flatMap((system) => {
      const why = whyMissing(row, system)
      return why === undefined ? [] : [{ system: system.name, why }]
    })
    const present = row.systems.filter(({ name }) => !missing.some(({ system }) => system === name))
    return { row, missing, present, cells: [] as Cell[] }
  })
  const cellCount = plan.runs * all.reduce((sum, { present }) => sum + present.length, 0)
  const startMs = performance.now()
  let done = 0
  process.stderr.write(`${cellCount} cells in ${plan.runs === 1 ? 'one run' : `${plan.runs} runs`}\n`)
  for (let round = 1; round <= plan.runs; round++)
    for (const { row, present, cells } of all)
      for (const { name } of present) {
        const beganQuiet = await untilQuiet(plan.quietSeconds)
        const cell = interruption.aborted ? undefined : await measureCell(plan, row, name, round, beganQuiet)
        if (cell === undefined || interruption.aborted) return all
        cells.push(cell)
        const words = `${row.id} ${name}, run ${round} of ${plan.runs}: ${outcomeOf(cell)}`
        process.stderr.write(`${words} (${progress(++done, cellCount, performance.now() - startMs)})\n`)
      }
  return all
}

function outcomeOf({ result }: Cell): string {
  if ('error' in result) return result.error
  const othersPct = result.figures['othersPct']
  return othersPct === undefined || othersPct === null ? 'done' : `others ${Math.round(othersPct)} %`
}

/** Estimates the remaining time from the mean duration of the finished cells. */
function progress(done: number, all: number, passedMs: number): string {
  const leftMs = (passedMs / done) * (all - done)
  return `cell ${done} of ${all}${done === all ? '' : `, about ${Math.ceil(leftMs / 60_000)} min left`}`
}

async function measureCell(
  plan: Plan,
  row: Row,
  system: string,
  round: number,
  beganQuiet: boolean,
): Promise<Cell> {
  const { seconds, cpuProfiles, warmUpSeconds, hasDefaultLimits } = plan
  const [name, commit] = system.split('@')
  const options = {
    warmUpSeconds,
    hasDefaultLimits,
    ...row.options,
    system: name!,
    ...(seconds === undefined ? {} : { seconds }),
    ...(cpuProfiles === undefined || commit !== undefined ? {} : { cpuProfiles }),
  }
  const result = await runCell(row, options, commit && (await jwpFileOf(commit)))
  return { system, round, beganQuiet, result }
}

/** @throws Error that says what is wrong */
function planOf(argv: readonly string[]): Plan | 'list' | 'help' {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({
    args: [...argv],
    options: {
      rows: text,
      systems: text,
      beside: text,
      runs: { ...text, default: '3' },
      'warm-up': { ...text, default: String(defaultWarmUpSeconds) },
      'default-limits': flag,
      page: flag,
      seconds: text,
      quiet: { ...text, default: '20' },
      'cpu-prof': text,
      json: flag,
      list: flag,
      help: flag,
    },
  })
  if (values.help) return 'help'
  if (values.list) return 'list'
  if (!isMeasurable()) throw new Error('peers are measured on Linux: /proc tells who uses the machine')
  const runs = numberFrom('--runs', values.runs)
  if (!Number.isSafeInteger(runs) || runs < 1) throw new Error('--runs is a whole number from 1 on')
  if (values.page && values['default-limits']) throw new Error('--page has its own limits')
  if (values.page) checkPage(values.systems ?? values.beside, chosenPageRows(values.rows))
  const { beside } = values
  const chosen = values.page ? chosenPageRows(values.rows) : chosenRows(values.rows, values.systems)
  if (beside !== undefined && !/^[\da-f]{7,40}$/.test(beside)) throw new Error("--beside is a commit's hash")
  return {
    rows: beside === undefined ? chosen : chosen.map((row) => besideCommit(row, beside)),
    beside,
    isPage: values.page,
    runs,
    warmUpSeconds: numberFrom('--warm-up', values['warm-up']),
    hasDefaultLimits: values['default-limits'],
    seconds: values.seconds === undefined ? undefined : numberFrom('--seconds', values.seconds),
    quietSeconds: numberFrom('--quiet', values.quiet),
    cpuProfiles: values['cpu-prof'],
    json: values.json,
  }
}

function chosenPageRows(ids: string | undefined): readonly Row[] {
  return (ids?.split(',') ?? pageRows.map(({ id }) => id)).map((id) => {
    const row = pageRows.find((each) => each.id === id)
    if (row === undefined) throw new Error(`the page has no such row: ${id}`)
    return row
  })
}

/** Checks the prerequisites of `--page` before anything is measured. */
function checkPage(choice: string | undefined, chosen: readonly Row[]): void {
  if (choice !== undefined) throw new Error('--page has its own systems')
  for (const row of chosen)
    for (const system of row.systems) {
      const why = whyMissing(row, system)
      if (why !== undefined) throw new Error(`--page needs ${system.name}: ${why}`)
    }
}

function chosenRows(ids: string | undefined, systems: string | undefined): Row[] {
  const wanted = ids?.split(',') ?? rows.map(({ id }) => id)
  const unknown = wanted.find((id) => !rows.some((row) => row.id === id))
  if (unknown !== undefined) throw new Error(`no such row: ${unknown}`)
  const names = systems?.split(',')
  const known = rows.flatMap((row) => row.systems.map(({ name }) => name))
  const strange = names?.find((name) => !known.includes(name))
  if (strange !== undefined) throw new Error(`no such system: ${strange}`)
  return rows
    .filter(({ id }) => wanted.includes(id))
    .map((row) => ({
      ...row,
      systems: row.systems.filter(({ name }) => names === undefined || names.includes(name)),
    }))
    .filter((row) => row.systems.length > 0)
}

/** Follows each of JWP's systems by the same one from another commit. */
function besideCommit(row: Row, commit: string): Row {
  const ours = row.systems.filter(({ name }) => name.includes('jwp'))
  return {
    ...row,
    systems: row.systems.flatMap((system) =>
      ours.includes(system) ? [system, { ...system, name: `${system.name}@${commit}` }] : [system],
    ),
    ratios: [...ours.map(({ name }) => [name, `${name}@${commit}`] as const), ...row.ratios],
  }
}

function numberFrom(flag: string, word: string): number {
  const value = Number(word)
  if (word === '' || !Number.isFinite(value) || value < 0) throw new Error(`${flag} is a number, not ${word}`)
  return value
}

function listRows(): string {
  const all = rows.flatMap((row) => row.systems)
  const systems = all.filter(({ name }, k) => all.findIndex((other) => other.name === name) === k)
  const absent = (row: Row): string =>
    row.systems
      .flatMap((system) => {
        const why = whyMissing(row, system)
        return why === undefined ? [] : [`\n${' '.repeat(18)}${system.name}: ${why}`]
      })
      .join('')
  const lines = [
    ...rows.map((row) => `${row.id.padEnd(17)} ${row.title}${absent(row)}`),
    '',
    ...systems.map(({ name, note }) => `${name.padEnd(21)} ${note}`),
  ]
  return `${lines.join('\n')}\n`
}

function toJson(result: RowResult): object {
  const { row, cells, missing } = result
  return {
    id: row.id,
    title: row.title,
    lines: linesOf(result).map(({ name, values, calm, rounds }) => ({
      name,
      calm,
      rounds,
      values: values.filter((value) => value !== undefined),
    })),
    missing,
    cells,
  }
}
