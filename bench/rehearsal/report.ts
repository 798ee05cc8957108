/** The rehearsal's result as text. */
import { lengthOf } from '@jwp/cli/dist/actions/chaos/span.js'
import type { Verdict } from '#support/rehearsal/audit.js'
import { findingKinds } from '#support/rehearsal/findings.js'
import type { RunRecord } from './record.js'
import { trendFromMinutes, trendsOf, type Trend } from './samples.js'

/** The columns of the interruptions, with the names of their clients. */
const populations = {
  devices: /^d\d/,
  'MQTT app': /^(commander|shared|dashboard|listener)/,
  scripts: /^script/,
  library: /^(worker|archive|chatter)/,
  pages: /^page/,
  'Socket.IO': /^web/,
  'Node-RED': /^node-red/,
}
const examplesPerKind = 5

const number = (value: number): string => Math.round(value).toLocaleString('en')

export function reportOf(
  run: RunRecord,
  verdict: Verdict,
): { readonly text: string; readonly hasPassed: boolean } {
  const trends = run.minutes < trendFromMinutes ? [] : trendsOf(run)
  const hasPassed = verdict.violations.length === 0 && trends.every(({ isFlat }) => isFlat)
  const mode = [run.isStrict ? 'strict' : 'available', ...(run.upgrades ? ['upgrade'] : [])].join(', ')
  const lines = [
    `Seed ${run.seed} (${mode}), ${run.minutes} minutes, ${run.faults.length} faults: ` +
      `${number(verdict.clients)} clients, ${number(verdict.messages)} messages, ${number(verdict.receipts)} receipts`,
    ...[
      '',
      ...interruptionLines(run, verdict),
      '',
      'Violations',
      ...violationLines(run, verdict),
      '',
      'Allowed',
    ],
    ...[...verdict.allowed].sort().map(([what, count]) => `${number(count).padStart(9)}  ${what}`),
    '',
    ...trends.map(trendLine),
    ...turnLines(run),
    machineLine(run),
    hasPassed ? 'PASSED' : 'FAILED',
  ]
  return { text: `${lines.join('\n')}\n`, hasPassed }
}

function trendLine({ server, column, reference, medians, isFlat }: Trend): string {
  const [third, fourth] = medians.map(number)
  const baseline = reference === server ? third : `${third} (at ${reference})`
  return `${server}, ${column} in the third and fourth quarter: ${baseline}, ${fourth}${isFlat ? '' : ' (GROWS)'}`
}

const timeOf = (unixMs: number): string => new Date(unixMs).toISOString().slice(11, 23)

function interruptionLines({ faults }: RunRecord, { interruptionsMs, stallsMs }: Verdict): string[] {
  const row = (title: string, cells: readonly string[]): string =>
    title.padEnd(72) + cells.map((cell) => cell.padStart(10)).join('')
  const secondsOf = (waits: ReadonlyMap<string, number>, names: RegExp): string =>
    (Math.max(0, ...[...waits].flatMap(([name, ms]) => (names.test(name) ? [ms] : []))) / 1_000).toFixed(1)
  return [
    row('Longest waits in seconds', ['commits', ...Object.keys(populations)]),
    ...faults.map(({ title, fromMs }, k) =>
      row(`${timeOf(fromMs).slice(0, 8)} ${title}`, [
        (stallsMs[k]! / 1_000).toFixed(1),
        ...Object.values(populations).map((names) => secondsOf(interruptionsMs[k]!, names)),
      ]),
    ),
  ]
}

function violationLines({ faults }: RunRecord, { violations }: Verdict): string[] {
  return findingKinds.flatMap((kind) => {
    const found = violations.filter((each) => each.kind === kind)
    // The first examples after each fault, since one fault can cause thousands.
    const byFault = new Map<number, string[]>()
    for (const { text, fromMs, toMs } of found) {
      const fault = faults.findLastIndex((each) => each.fromMs <= toMs)
      const lines = byFault.getOrInsertComputed(fault, () => [])
      lines.push(`${' '.repeat(11)}${timeOf(fromMs)} to ${timeOf(toMs)}: ${text}`)
    }
    const examples = [...byFault.values()].flatMap((lines) => [
      ...lines.slice(0, examplesPerKind),
      ...(lines.length > examplesPerKind
        ? [`${' '.repeat(11)}and ${number(lines.length - examplesPerKind)} more`]
        : []),
    ])
    return [`${number(found.length).padStart(9)}  ${kind}`, ...examples]
  })
}

function turnLines({ samples }: RunRecord): string[] {
  return [...new Set(samples.map(({ server }) => server))].sort().flatMap((server) => {
    const turns = samples.flatMap((each) =>
      each.server === server && each.turn !== undefined ? [{ ...each.turn, minute: each.minute }] : [],
    )
    if (turns.length === 0) return []
    const { cpuMs, minute } = turns.reduce((a, b) => (b.cpuMs > a.cpuMs ? b : a))
    const busyMs = Math.max(...turns.map((turn) => turn.busyMs))
    return [
      `${server}, longest turn: ${number(cpuMs)} ms of CPU time, seen in minute ${minute.toFixed(1)}; ` +
        `${number(busyMs)} ms with waits and pauses`,
    ]
  })
}

function machineLine({ busyCores, cores, standstills }: RunRecord): string {
  const mean = busyCores.reduce((sum, each) => sum + each, 0) / busyCores.length
  const longestMs = Math.max(0, ...standstills.map(lengthOf))
  // A wait of a heartbeat timeout looks like a pause to the other servers.
  const isOverloaded = mean > cores - 1 || longestMs >= 1_000
  return (
    `${mean.toFixed(2)} of ${cores} cores were busy, at most ${Math.max(...busyCores).toFixed(2)}; ` +
    `the longest wait for a core was ${number(longestMs)} ms${isOverloaded ? ': THE MACHINE WAS OVERLOADED' : ''}`
  )
}
