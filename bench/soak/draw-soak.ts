/** Draws one small chart per resource of a soak run, in an SVG for both light and dark pages. */
import { dark, light } from '../palette.js'
import type { Column, Sample } from './measure.js'

interface Line {
  readonly server: string
  readonly column: Column
  readonly label: string
}

interface Chart {
  readonly title: string
  readonly lines: readonly Line[]
}

const ofBoth = (column: Column): readonly Line[] => [
  { server: 'b', column, label: 'with a disk' },
  { server: 'c', column, label: 'without' },
]

/** Table sizes are equal at all servers, so they are read from c, which is never killed. */
const charts: readonly Chart[] = [
  { title: 'Resident memory, MiB', lines: ofBoth('residentMiB') },
  { title: 'Heap without garbage, MiB', lines: ofBoth('liveHeapMiB') },
  { title: 'Log in memory, MiB', lines: ofBoth('logMiB') },
  {
    title: 'Data folder on the disk, MiB',
    lines: [
      { server: 'b', column: 'diskMiB', label: 'never killed' },
      { server: 'a', column: 'diskMiB', label: 'killed often' },
    ],
  },
  {
    title: 'Names',
    lines: [
      { server: 'c', column: 'names', label: 'registered' },
      { server: 'c', column: 'presenceRows', label: 'rows of presence' },
    ],
  },
  {
    title: 'What comes and goes',
    lines: [
      { server: 'c', column: 'sessions', label: 'sessions' },
      { server: 'c', column: 'retainedTopics', label: 'retained topics' },
    ],
  },
]

const [width, height, perRow] = [420, 190, 2] as const
const plot = { left: 48, top: 34, right: 16, bottom: 26 } as const

const style = `
  .sheet { fill: ${light.sheet} } .title { fill: ${light.ink}; font-weight: 600 } text { fill: ${light.faint}; font: 12px sans-serif }
  .grid { stroke: ${light.grid} } .line { fill: none; stroke-width: 2; stroke-linejoin: round }
  .l0 { stroke: ${light.blue} } .l1 { stroke: ${light.orange} } .t0 { fill: ${light.blue} } .t1 { fill: ${light.orange} }
  @media (prefers-color-scheme: dark) {
    .sheet { fill: ${dark.sheet} } .title { fill: ${dark.ink} } text { fill: ${dark.faint} } .grid { stroke: ${dark.grid} }
    .l0 { stroke: ${dark.blue} } .l1 { stroke: ${dark.orange} } .t0 { fill: ${dark.blue} } .t1 { fill: ${dark.orange} }
  }`

export function drawSoak(samples: readonly Sample[]): string {
  const rows = Math.ceil(charts.length / perRow)
  const [w, h] = [width * perRow, height * rows]
  const minutes = Math.max(1, ...samples.map(({ minute }) => minute))
  const drawn = charts.map((chart, k) => {
    const [x, y] = [(k % perRow) * width, Math.floor(k / perRow) * height]
    return `<g transform="translate(${x} ${y})">${drawChart(chart, samples, minutes)}</g>`
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${w} ${h}" width="${w}" height="${h}" role="img">`,
    `<title>What four servers took while they were soaked for ${Math.round(minutes)} minutes</title>`,
    `<style>${style}\n</style>`,
    `<rect class="sheet" width="${w}" height="${h}" rx="8"/>`,
    ...drawn,
    '</svg>\n',
  ].join('\n')
}

function drawChart({ title, lines }: Chart, samples: readonly Sample[], minutes: number): string {
  const series = lines.map(({ server, column }) =>
    samples
      .filter((sample) => sample.server === server && !Number.isNaN(sample[column]))
      .map((sample) => [sample.minute, sample[column]] as const),
  )
  const top = niceTop(Math.max(1, ...series.flat().map(([, value]) => value)))
  const [right, bottom] = [width - plot.right, height - plot.bottom]
  const xOf = (minute: number): number => plot.left + (minute / minutes) * (right - plot.left)
  const yOf = (value: number): number => bottom - (value / top) * (bottom - plot.top)
  const grid = [0, top / 2, top].map(
    (value) =>
      `<path class="grid" d="M${plot.left} ${yOf(value)}H${right}"/>` +
      `<text x="${plot.left - 6}" y="${yOf(value) + 4}" text-anchor="end">${value.toLocaleString('en')}</text>`,
  )
  const ticks = [0, 0.5, 1].map(
    (share) =>
      `<text x="${xOf(share * minutes)}" y="${bottom + 16}" text-anchor="${anchors[share]}">` +
      `${Math.round(share * minutes)} min</text>`,
  )
  const paths = series.map((points, k) => {
    const path = points
      .map(([minute, value]) => `${xOf(minute).toFixed(1)} ${yOf(value).toFixed(1)}`)
      .join('L')
    return path === '' ? '' : `<path class="line l${k}" d="M${path}"/>`
  })
  // Put the legend above the plot, because labels beside overlapping lines would collide.
  const names = lines.map(({ label }, k) => `<tspan class="t${k}" dx="${k === 0 ? 0 : 10}">${label}</tspan>`)
  return [
    `<text class="title" x="12" y="20">${title}</text>`,
    `<text x="${right}" y="20" text-anchor="end">${names.join('')}</text>`,
    ...grid,
    ...ticks,
    ...paths,
  ].join('\n')
}

const anchors: Readonly<Record<number, string>> = { 0: 'start', 0.5: 'middle', 1: 'end' }

/** Rounds the axis maximum up to a round number whose half is also round. */
function niceTop(highest: number): number {
  const unit = 10 ** Math.floor(Math.log10(highest))
  return [1, 2, 4, 6, 8, 10].map((times) => times * unit).find((top) => top >= highest)!
}
