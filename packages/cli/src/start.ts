/** The entry point of a `jwp` process. It installs signal handlers before loading anything slow. */
import { watchSignalsEarly } from './shared/run/early-signals.js'
import { setAccountFallbacks } from './shared/run/without-account.js'

export async function start(argv: readonly string[]): Promise<void> {
  watchSignalsEarly(argv[0])
  setAccountFallbacks()
  // Exit explicitly once the event loop is empty. During Node's normal teardown the signal handlers are gone, so a late
  // signal would change the exit code.
  process.once('beforeExit', () => process.exit())
  const { main } = await import('./main.js')
  await main(argv)
}
