/** The client's state machine. It does no I/O, so the same code runs in Node, in browsers and in the simulator. */
export { ClientCore } from './client-core.js'
export * from './common/effects.js'
export * from './common/inputs.js'
export * from './common/options.js'
export { sessionFromText, textOfSession, type SavedSession } from './common/saved-session.js'
