/**
 * The commands that others wait for when they start, each in a table of its own. oclif reads the flags and texts of every
 * command that it is given, and to sort even two names it loads the collation of the locale: a sixth of a start.
 */
import ClockCommand from './commands/clock.js'
import ServerCommand from './commands/server.js'

export const server = { server: ServerCommand }
export const clock = { clock: ClockCommand }
