/**
 * Simulation speeds relative to real time. Messages take hundredths of a second, and are visible only in slow motion.
 */
export const paces = [1 / 200, 1 / 100, 1 / 50, 1 / 20, 1 / 10, 1 / 4, 1, 5, 20] as const

export function describePace(pace: number): string {
  if (pace === 1) return 'real time'
  return pace < 1 ? `${Math.round(1 / pace)} × slower` : `${pace} × faster`
}

/** The index of the closest speed in `paces`. */
export function paceIndex(pace: number): number {
  const distances = paces.map((known) => Math.abs(Math.log(known / pace)))
  return distances.indexOf(Math.min(...distances))
}
