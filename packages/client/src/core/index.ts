/** The core of a client: pure, the same under TCP, in the simulator and in a browser. */
export { ClientCore } from './compat.js'
export * from './effects.js'
export * from './inputs.js'
export * from './options.js'
export { refusalCodeOf } from './refusal-code.js'
export { sessionFromText, textOfSession, type SavedSession } from './saved-session.js'
