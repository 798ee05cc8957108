/** The client's state machine. It does no I/O, so the same code runs in Node, in browsers and in the simulator. */
export { ClientCore } from './client-core.js'
export * from './effects.js'
export * from './inputs.js'
export * from './options.js'
export { sessionFromText, textOfSession, type SavedSession } from './saved-session.js'
