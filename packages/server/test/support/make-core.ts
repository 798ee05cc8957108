/** Creates a core for tests. By default it has no parent, default options and the name `me`. */
import { asServerName, type Address } from '@jwp/protocol'
import {
  defaultLimits,
  defaultTiming,
  ServerCore,
  type Limits,
  type ServerOptions,
  type Timing,
} from '@jwp/server/core'

export const platform = {
  encodeUtf8: (text: string) => new TextEncoder().encode(text),
  decodeUtf8: (bytes: Uint8Array) => new TextDecoder().decode(bytes),
  /** The identity function, so that tests can read what was hashed. */
  sha256Hex: (text: string) => text,
  isoTime: (unixMs: number) => new Date(unixMs).toISOString(),
}

export const address = (name: string): Address => ({
  name: asServerName(name),
  host: name,
  port: 1,
  secret: name,
})

/** The address of the fake clock server. */
export const clock = { host: 'c', port: 3 }

export interface CoreOptions extends Partial<Omit<ServerOptions, 'timing' | 'limits'>> {
  readonly timing?: Partial<Timing>
  readonly limits?: Partial<Limits>
}

export const coreOptions = ({ timing, limits, ...options }: CoreOptions = {}): ServerOptions => ({
  self: address('me'),
  incarnation: '1',
  remote: undefined,
  contacts: [],
  clock,
  seed: 1,
  ...options,
  timing: { ...defaultTiming, ...timing },
  limits: { ...defaultLimits, ...limits },
})

export function makeCore(options: CoreOptions = {}, on = platform): ServerCore {
  return new ServerCore(coreOptions(options), on)
}
