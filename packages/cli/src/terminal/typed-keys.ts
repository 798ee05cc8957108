/** Single keys, as they are pressed: for commands that draw again and again. */
import { stripVTControlCharacters } from 'node:util'

const interrupt = '\u0003'

/** On Windows, sending the signal would kill the process without running its listeners. */
function raiseInterrupt(): void {
  if (!process.emit('SIGINT', 'SIGINT')) process.kill(process.pid, 'SIGINT')
}

/**
 * In a pipe there are none. Ctrl-C counts as a signal, as it does elsewhere.
 * @returns gives the terminal back
 */
export function onTypedKeys(input: NodeJS.ReadStream, onKey: (key: string) => void): () => void {
  if (!input.isTTY) return () => undefined
  const take = (typed: string): void => {
    if (typed.includes(interrupt)) raiseInterrupt()
    // Several come at once on a slow line. The letters in the sequence of an arrow are no keys.
    else for (const key of stripVTControlCharacters(typed)) onKey(key)
  }
  input.setRawMode(true).setEncoding('utf8').on('data', take).resume()
  return () => {
    input.off('data', take).setRawMode(false).pause()
  }
}
