/** The two commands that take a configuration file, and their options. */
import type { Option } from '@jwp/protocol/options'
import { clockFlags } from '../flags/clock-flags.js'
import { optionsOf } from '../flags/flags-from.js'
import { serverFlags } from '../flags/server-flags.js'

export const serviceFlags = { server: serverFlags, clock: clockFlags } as const

export type Service = keyof typeof serviceFlags

export const serviceOptions: Readonly<Record<Service, readonly Option[]>> = {
  server: optionsOf(serverFlags),
  clock: optionsOf(clockFlags),
}
