/** Isolates the library from a program that throws in, or removes, event listeners. */
import { nextTick, EventEmitter } from './platform.js'

/** A listener's exception is rethrown as an uncaught one, outside of the library's own work. */
export function emitGuarded(emitter: object, event: string, args: unknown[]): boolean {
  try {
    return (emitter as { emit(event: string, ...args: unknown[]): boolean }).emit(event, ...args)
  } catch (error) {
    nextTick(() => {
      throw error
    })
    return true
  }
}

/** Registers the library's `newListener` listener exactly once, also after a program has removed all listeners. */
export function watchNewListeners(emitter: object, listener: (event: unknown) => void): void {
  EventEmitter.prototype.off.call(emitter, 'newListener', listener)
  EventEmitter.prototype.on.call(emitter, 'newListener', listener)
}
