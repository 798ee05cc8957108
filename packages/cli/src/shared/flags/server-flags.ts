/** Flags of a server: its own, and those that `jwp up` takes for all the servers that it starts. */
import {
  autoscaleOptions,
  dataOptions,
  ownServerOptions,
  remoteOptions,
  sharedServerOptions,
} from '@jwp/server/options'
import {
  configOption,
  growthOptions,
  limitsFileOption,
  logOptions,
  addressOptions,
} from '../options/server-command-options.js'
import { publicTlsOptions, tlsOptions } from '../options/tls-options.js'
import { configurableFlagsFrom } from './flags-from.js'

const { data, ...dataFlags } = configurableFlagsFrom(dataOptions)
const { 'autoscale-command': autoscaleCommand, ...autoscaleFlags } = configurableFlagsFrom(autoscaleOptions)
const { 'end-when-idle': endWhenIdle, ...ownFlags } = configurableFlagsFrom(ownServerOptions)

/** Flags that all servers of a cluster share. */
export const sharedServerFlags = {
  ...configurableFlagsFrom(tlsOptions),
  ...dataFlags,
  ...configurableFlagsFrom(sharedServerOptions),
  ...configurableFlagsFrom(growthOptions),
  ...autoscaleFlags,
}

/** All flags of `jwp server`, in the order in which `--help` shows them. */
export const serverFlags = {
  ...configurableFlagsFrom(configOption),
  ...ownFlags,
  ...configurableFlagsFrom(remoteOptions),
  ...configurableFlagsFrom(addressOptions),
  ...configurableFlagsFrom(logOptions),
  data,
  ...sharedServerFlags,
  ...configurableFlagsFrom(publicTlsOptions),
  ...configurableFlagsFrom(limitsFileOption),
  'autoscale-command': autoscaleCommand,
  'end-when-idle': endWhenIdle,
}
