/** Max-min fairness along the topic tree: at each level the heaviest branches shrink first. */

interface Weighted {
  readonly topic: string
  readonly bytes: number
}

/** Divides a byte budget fairly among topics. Returns the topics that exceed their share, each with that share. */
export function overShare<Row extends Weighted>(
  rows: readonly Row[],
  budget: number,
  depth = 0,
): [Row, number][] {
  if (bytesIn(rows) <= budget) return []
  if (rows.length === 1) return [[rows[0]!, budget]]
  const branches = new Map<string | undefined, Row[]>()
  for (const row of rows) {
    const level = row.topic.split('/', depth + 1)[depth]
    const branch = branches.get(level) ?? branches.set(level, []).get(level)!
    branch.push(row)
  }
  const lightestFirst = [...branches.values()].map((branch) => [branch, bytesIn(branch)] as const)
  let left = budget
  return lightestFirst
    .sort((a, b) => a[1] - b[1])
    .flatMap(([branch, bytes], k) => {
      const share = Math.min(bytes, left / (branches.size - k))
      left -= share
      return overShare(branch, share, depth + 1)
    })
}

export const bytesIn = (rows: readonly Weighted[]): number => rows.reduce((sum, { bytes }) => sum + bytes, 0)
