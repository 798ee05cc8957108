/** The earlier of two optional deadlines. Allocates no array, since each turn calls it dozens of times. */
export function earliest(one: number | undefined, other: number | undefined): number | undefined {
  return one === undefined || (other !== undefined && other < one) ? other : one
}
