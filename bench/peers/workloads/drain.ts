/** Waits for what is under way when the load has stopped. With a system that loses messages, some never come. */
import { pause } from '../../processes.js'

const stallMs = 10_000

/** @returns how many are missing when no more come */
export async function drain(missing: () => number): Promise<number> {
  let [before, changedMs] = [missing(), performance.now()]
  while (missing() > 0 && performance.now() - changedMs < stallMs) {
    await pause(20)
    if (missing() !== before) [before, changedMs] = [missing(), performance.now()]
  }
  return missing()
}
