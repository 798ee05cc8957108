/** Reads single key presses, for commands with a live display. */
import { stripVTControlCharacters } from 'node:util'

const interrupt = '\u0003'

/** On Windows, sending the signal would kill the process without running its listeners. */
function raiseInterrupt(): void {
  if (!process.emit('SIGINT', 'SIGINT')) process.kill(process.pid, 'SIGINT')
}

/**
 * Does nothing if the input is not a terminal. Ctrl-C still raises SIGINT.
 * @returns a function that restores the terminal's mode
 */
export function onTypedKeys(input: NodeJS.ReadStream, onKey: (key: string) => void): () => void {
  if (!input.isTTY) return () => undefined
  const take = (typed: string): void => {
    if (typed.includes(interrupt)) raiseInterrupt()
    // A chunk may hold several keys. Strip escape sequences, so that arrow keys are not read as letters.
    else for (const key of stripVTControlCharacters(typed)) onKey(key)
  }
  input.setRawMode(true).setEncoding('utf8').on('data', take).resume()
  return () => {
    input.off('data', take).setRawMode(false).pause()
  }
}
