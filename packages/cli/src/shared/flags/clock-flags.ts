import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import { clockCommandOptions } from '../options/clock-command-options.js'
import { configOption } from '../options/server-command-options.js'
import { tlsOptions } from '../options/tls-options.js'
import { configurableFlagsFrom } from './flags-from.js'

export const clockFlags = {
  ...configurableFlagsFrom(configOption),
  ...configurableFlagsFrom(clockOptions),
  ...configurableFlagsFrom(clockCommandOptions),
  ...configurableFlagsFrom(clockPeersOptions),
  ...configurableFlagsFrom(tlsOptions),
}
