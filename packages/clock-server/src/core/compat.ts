/** Names and signatures of release fe26327, kept for programs that were written against it. */
import { clockPeersOptions } from './clock-options.js'

/** @deprecated Use `clockPeersOptions.leaseMs.default` from `@jwp/clock-server/options`. */
export const defaultLeaseMs: number = clockPeersOptions.leaseMs.default

/** @deprecated Use `clockPeersOptions.leaseMs.min` from `@jwp/clock-server/options`. */
export const minLeaseMs: number = clockPeersOptions.leaseMs.min

/** @deprecated Use `clockPeersOptions.leaseMs.max` from `@jwp/clock-server/options`. */
export const maxLeaseMs: number = clockPeersOptions.leaseMs.max
