/** Prints a received message, which must not be confirmed unless it was written. */

/** Resolves when stdout has taken the line. Rejects if it cannot, or when the signal is aborted first. */
export function writeOutput(line: string | Uint8Array, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new Error('stopped before the message was written'))
    signal?.addEventListener('abort', abort)
    process.stdout.write(line, (error) => {
      signal?.removeEventListener('abort', abort)
      if (error) reject(error)
      else resolve()
    })
  })
}
