/** Formats a chaos run's report for the terminal. */
import { visibleText } from '@jwp/protocol'
import type { Palette } from '../../../shared/terminal/palette.js'
import { counted, grouped, milliseconds } from '../../../shared/terminal/readable-numbers.js'
import { textColumns, type Cell } from '../../../shared/terminal/text-columns.js'
import { violations, type ChaosReport } from './chaos-report.js'
import { medianAndP99, type HealingFigure } from '../checks/healing-times.js'
import { busyMachine } from '../checks/order-guarantee.js'
import type { ReadingResult } from '../clients/readers/topic-guarantee.js'
import { lengthOf } from '../span.js'

export function drawChaosReport(report: ChaosReport, palette: Palette): string[] {
  const examples = [
    ...report.audit.examples,
    ...(report.topics?.examples ?? []),
    ...(report.devices?.examples ?? []),
    ...(report.mqtt?.examples ?? []),
    ...report.timestampFaults,
    ...(report.clocks?.faults ?? []),
  ]
  return [
    palette('bold', 'faults, and healing times of single faults'),
    ...textColumns([healingHeader, ...report.healing.map(healingRow)], palette),
    '',
    ...drillLines(report, palette),
    palette('bold', 'deliveries'),
    ...textColumns([readerHeader, ...readerRows(report)], palette),
    '',
    palette('bold', 'other checks'),
    ...textColumns(checkRows(report), palette),
    '',
    ...examples.slice(0, mostExamples).map((example) => palette('red', visibleText(example))),
    ...notes(report).map((note) => palette('dim', note)),
    verdict(report, palette),
    ...(report.keptIn === undefined ? [] : [`Logs and deliveries are kept in ${report.keptIn}`]),
  ]
}

const mostExamples = 20

const headerOf = (...names: string[]): Cell[] =>
  names.map((text, at) => ({ text, style: 'dim', align: at === 0 ? 'left' : 'right' }))

const healingHeader = headerOf('fault', 'times', 'alone', 'silence median', 'p99', 'healing median', 'p99')

const healingRow = ({ fault, times, alone, silenceMs, wholeMs }: HealingFigure): Cell[] => [
  { text: fault },
  { text: grouped(times), align: 'right' },
  { text: grouped(alone), align: 'right' },
  ...[silenceMs.median, silenceMs.p99, wholeMs.median, wholeMs.p99].map((value): Cell => ({
    text: alone === 0 ? '-' : milliseconds(value),
    align: 'right',
  })),
]

const drillHeader = headerOf('drill', 'times', 'checked', 'median', 'longest', 'limit', 'flapping')

function drillLines({ rounds }: ChaosReport, palette: Palette): string[] {
  const drills = rounds.flatMap(({ drill }) => drill ?? [])
  if (drills.length === 0) return []
  const rows = [...new Set(drills.map(({ name }) => name))].map((name): Cell[] => {
    const same = drills.filter((drill) => drill.name === name)
    const gapsMs = same.map(({ commitGapMs }) => commitGapMs)
    const timesMs = [medianAndP99(gapsMs).median, Math.max(...gapsMs), same[0]!.limitMs]
    return [
      { text: name },
      ...[same.length, same.filter(({ excuse }) => excuse === undefined).length].map(plain),
      ...timesMs.map((ms): Cell => ({ text: milliseconds(ms), align: 'right' })),
      judged(same.flatMap(({ flapped }) => flapped).length),
    ]
  })
  const excuses = [...new Set(drills.flatMap(({ excuse }) => excuse ?? []))]
  return [
    palette('bold', 'time until commits resume'),
    ...textColumns([drillHeader, ...rows], palette),
    ...excuses.map((excuse) => palette('dim', `Some rounds are not checked, because ${excuse}.`)),
    '',
  ]
}

const readerHeader = headerOf('', 'due', 'came', 'lost', 'twice', 'out of order', 'not subscribed')

function readerRows({ audit, clients, pages, topics, devices, mqtt }: ChaosReport): Cell[][] {
  const inPages = pages > 0 ? `, ${pages} of them over WebSocket` : ''
  const readers = (name: string, result: ReadingResult): Cell[] => [
    { text: name },
    ...[result.due, result.delivered].map(plain),
    ...[result.lost, result.twice, result.outOfOrder, result.unasked].map(judged),
  ]
  return [
    [
      { text: `${counted(clients, 'client')} receiving everything${inPages}` },
      ...[audit.acknowledged * clients, audit.delivered].map(plain),
      ...[audit.lost, audit.twice, audit.outOfOrder].map(judged),
      { text: '-', align: 'right' },
    ],
    ...(topics ? [readers(counted(topics.readers, 'topic subscriber', 'topic subscribers'), topics)] : []),
    ...(devices
      ? [readers(`${counted(devices.readers, 'device')} in ${counted(devices.visits, 'visit')}`, devices)]
      : []),
    ...(mqtt
      ? [readers(`${counted(mqtt.readers, 'MQTT client')} in ${counted(mqtt.visits, 'visit')}`, mqtt)]
      : []),
  ]
}

function checkRows(report: ChaosReport): Cell[][] {
  const { audit, pauses, clocks } = report
  const checked = (text: string, value: number): Cell[] => [{ text }, judged(value)]
  return [
    checked(`never acknowledged, of ${counted(audit.sent, 'message')}`, audit.unacknowledged),
    checked('past retention when needed', report.missed),
    checked('non-increasing timestamps in the log', report.timestampFaults.length),
    ...(clocks
      ? [checked(`invalid clock responses, of ${grouped(clocks.asked)}`, clocks.faults.length)]
      : []),
    ...(report.devices ? [checked('device logins rejected', report.refusedLogins)] : []),
    ...(report.mqtt ? [checked('MQTT messages never acknowledged', report.mqtt.unacknowledged)] : []),
    checked(`moves of others in ${counted(pauses.short, 'short pause')}`, pauses.movesInShort),
    checked(`and after ${counted(pauses.long, 'longer one')} had ended`, pauses.movesAfterLong),
  ]
}

const plain = (value: number): Cell => ({ text: grouped(value), align: 'right' })
const judged = (value: number): Cell => ({
  text: grouped(value),
  align: 'right',
  style: value > 0 ? 'red' : 'green',
})

function notes(report: ChaosReport): string[] {
  const free = report.rounds.flatMap(({ orderFreeSince }) => orderFreeSince ?? [])
  const busy = free.filter((why) => why === busyMachine).length
  const { stalls, longestStandstill, devices, mqtt } = report
  return [
    ...(free.length > busy
      ? [
          `In ${counted(free.length - busy, 'round')} a partition outlasted the bound of the total-order ` +
            'guarantee.',
        ]
      : []),
    ...(busy > 0
      ? [
          `In ${counted(busy, 'round')} the machine was overloaded beyond the bounds in ` +
            'docs/reference/partitions.md.',
        ]
      : []),
    ...(report.withoutOrder > 0
      ? [
          `${counted(report.withoutOrder, 'message')} from these periods checked only for loss, duplicates and ` +
            'per-publisher order.',
        ]
      : []),
    ...(devices !== undefined && devices.repeated > 0
      ? [`${counted(devices.repeated, 'message')} redelivered to returning devices, as documented.`]
      : []),
    ...(mqtt !== undefined && mqtt.repeated > 0
      ? [`${counted(mqtt.repeated, 'MQTT message')} repeated, as QoS 1 allows.`]
      : []),
    ...(mqtt !== undefined && mqtt.excused > 0
      ? [
          `${counted(mqtt.excused, 'MQTT message')} lost, duplicated or reordered outside the total-order guarantee.`,
        ]
      : []),
    ...(longestStandstill === undefined
      ? []
      : [
          `The machine was busy: ${longestStandstill.who} was starved of CPU for up to ` +
            `${milliseconds(lengthOf(longestStandstill))}.`,
        ]),
    ...(stalls.count > 0
      ? [
          `Servers stalled ${counted(stalls.count, 'time')} without being paused, for at most ` +
            `${milliseconds(stalls.longestMs)}.`,
        ]
      : []),
  ]
}

function verdict(report: ChaosReport, palette: Palette): string {
  const lasted = `${(report.faultsMs / 1_000).toFixed(0)} s, ${counted(report.struck, 'fault')}, seed ${report.seed}`
  const broken = violations(report)
  return broken.length === 0
    ? palette('green', `All guarantees held. (${lasted})`)
    : palette('red', `Violated: ${visibleText(broken.join('; '))}. (${lasted})`)
}
