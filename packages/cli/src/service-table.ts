/**
 * Single-command tables for `jwp server` and `jwp clock`, which must start quickly. oclif processes every command in a
 * table, and sorting even two names loads the locale's collation, which costs a sixth of the start-up time.
 */
import ClockCommand from './commands/clock.js'
import ServerCommand from './commands/server.js'

export const server = { server: ServerCommand }
export const clock = { clock: ClockCommand }
