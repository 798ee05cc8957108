/**
 * Preloaded (`node --import`) to simulate a suspended machine. On SIGUSR2, the wall clock jumps by the milliseconds in
 * the file named by TEST_SLEPT_MS, while the monotonic clock does not.
 */
import { readFileSync } from 'node:fs'

const SystemDate = Date
let aheadMs = 0

class ShiftedDate extends SystemDate {
  constructor(...given: unknown[]) {
    super(...((given.length === 0 ? [ShiftedDate.now()] : given) as [number]))
  }

  static override now(): number {
    return SystemDate.now() + aheadMs
  }
}

globalThis.Date = ShiftedDate as unknown as DateConstructor
process.on('SIGUSR2', () => {
  aheadMs += Number(readFileSync(process.env['TEST_SLEPT_MS']!, 'utf8'))
})
