/** Amounts with a unit, as people write them: `90s`, `10min`, `256MiB`. A bare number is milliseconds, or bytes. */

export interface AmountUnits {
  /** The unit of a number without a suffix. */
  readonly base: string
  readonly examples: string
  /** Each unit with its size in base units, largest first. */
  readonly factors: readonly (readonly [unit: string, factor: number])[]
  /** Units that are accepted as input but never printed. */
  readonly others?: readonly (readonly [unit: string, factor: number])[]
}

export const timeUnits: AmountUnits = {
  base: 'ms',
  examples: '90s, 10min, 2h or 600000 (milliseconds)',
  factors: [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['min', 60_000],
    ['s', 1_000],
    ['ms', 1],
  ],
  others: [
    ['w', 604_800_000],
    ['sec', 1_000],
    ...Object.entries({
      week: 604_800_000,
      day: 86_400_000,
      hour: 3_600_000,
      minute: 60_000,
      second: 1_000,
    }).flatMap(([unit, ms]) => [[unit, ms] as const, [`${unit}s`, ms] as const]),
  ],
}

export const sizeUnits: AmountUnits = {
  base: 'bytes',
  examples: '256MiB, 1GiB or 1048576 (bytes)',
  factors: [
    ['GiB', 1_073_741_824],
    ['MiB', 1_048_576],
    ['KiB', 1_024],
  ],
  others: [
    ['GB', 1_000_000_000],
    ['MB', 1_000_000],
    ['kB', 1_000],
  ],
}

/** @throws Error that says what was expected. */
export function readAmount(text: string, { examples, factors, others = [] }: AmountUnits): number {
  const match = /^(\d{1,15}(?:\.\d{1,6})?) ?([a-z]*)$/i.exec(text)
  const typed = (match?.[2] ?? '').toLowerCase()
  const known = [...factors, ...others].find(([unit]) => unit.toLowerCase() === typed)
  const amount = Math.round(Number(match?.[1]) * (typed === '' ? 1 : (known?.[1] ?? Number.NaN)))
  if (Number.isSafeInteger(amount)) return amount
  throw new Error(`expected an amount such as ${examples}, not ${JSON.stringify(text)}`)
}

/** Formats an amount in the largest unit that divides it, in a form that `readAmount` accepts. */
export function showAmount(amount: number, { factors }: AmountUnits): string {
  const fitting = factors.find(([, factor]) => amount >= factor && amount % factor === 0)
  return fitting === undefined ? String(amount) : `${amount / fitting[1]}${fitting[0]}`
}
