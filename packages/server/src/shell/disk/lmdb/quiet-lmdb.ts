/**
 * Suppresses the stack trace that lmdb prints for each failed commit, since the caller gets the rejection and reports
 * it. All other console output is unaffected.
 */
let isQuiet = false

export function quietLmdb(): void {
  if (isQuiet) return
  isQuiet = true
  const print = console.error.bind(console)
  console.error = (...args: unknown[]) => {
    const [first] = args
    if (first instanceof Error && /[\\/]node_modules[\\/]lmdb[\\/]/.test(first.stack ?? '')) return
    print(...args)
  }
}
