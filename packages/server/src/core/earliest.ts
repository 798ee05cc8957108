/** The earlier of two deadlines, undefined if there is none. No list is made: each turn asks this dozens of times. */
export function earliest(one: number | undefined, other: number | undefined): number | undefined {
  return one === undefined || (other !== undefined && other < one) ? other : one
}
