/**
 * Option definitions. This is a separate entry point, so that the command line need not load the whole protocol
 * package.
 */
export { maxServerNameLength } from '../limits.js'
export * from './option-kind.js'
export * from './option.js'
export * from './shared-defaults.js'
