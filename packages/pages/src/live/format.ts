/** Human-readable formats for numbers, sizes and times. */
export const numeral = (count: number): string => count.toLocaleString('en')

export const counted = (count: number, what: string): string =>
  `${numeral(count)} ${what}${count === 1 ? '' : 's'}`

export function size(bytes: number): string {
  const power = [3, 2, 1].find((each) => bytes >= 1_024 ** each)
  if (power === undefined) return `${bytes} B`
  return `${Number((bytes / 1_024 ** power).toFixed(1))}\u00a0${'KMG'[power - 1]}iB`
}

const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const

/** Formats a duration, rounded down, in the largest unit that fits at least twice. */
export function duration(ms: number): string {
  const [unit, unitMs] = units.find(([, each]) => ms >= 2 * each) ?? ['s', 1_000]
  return `${numeral(Math.floor(Math.max(0, ms) / unitMs))} ${unit}`
}

/** Local time, with the date unless that is today. */
export function timeOf(atMs: number): string {
  const date = new Date(atMs)
  const isToday = date.toDateString() === new Date().toDateString()
  return isToday ? date.toLocaleTimeString('en-GB') : date.toLocaleString('en-GB')
}
