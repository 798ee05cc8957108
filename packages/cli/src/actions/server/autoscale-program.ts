/** Builds an autoscaled server's command line from this server's own, without the per-server flags. */
import type { AutoscaleOptions } from '@jwp/server'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { argumentsForFlags, knownFlagsOf } from '../../shared/flags/known-flags.js'
import { withoutAddresses, type Environment } from '../../shared/flags/variables.js'
import { optionOf } from '../../shared/flags/flags-from.js'
import { serverFlags } from '../../shared/flags/server-flags.js'

const jwpScript = fileURLToPath(import.meta.resolve('#jwp'))

/** Flags that are not forwarded: the autoscaler sets its own values, and passes secrets in the environment. */
const ownFlags = Object.fromEntries(
  Object.entries(serverFlags).filter(([, flag]) => optionOf(flag)?.ownOnly === true),
)

/**
 * @param argv the arguments after `jwp server`, each flag joined with its value (see `argv-rewriting.ts`)
 * @param variables the current settings that are not in `argv`
 */
export function autoscaleProgram(
  argv: readonly string[],
  dataFolder: string | undefined,
  variables: () => Environment = () => ({}),
): AutoscaleOptions['program'] {
  const own = new Set(argumentsForFlags(knownFlagsOf({ flags: ownFlags }), argv))
  const handedOn = argv.filter((word) => !own.has(word))
  return (port) => ({
    file: process.execPath,
    // The new server gets a sibling data folder, so that its acknowledgements are as durable as this server's.
    args: [
      jwpScript,
      'server',
      ...handedOn,
      ...(dataFolder === undefined ? [] : [`--data=${resolve(dataFolder)}-${port}`]),
    ],
    environment: { ...variables(), ...withoutAddresses },
  })
}
