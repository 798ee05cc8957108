/** How a server starts another one on this machine: as it was started itself, but for what belongs to one server only. */
import type { AutoscaleOptions } from '@jwp/server'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { knownFlagsOf } from '../argv/known-flags.js'
import { wordsThatSet } from '../argv/words-that-set.js'
import { withoutAddresses, type Environment } from '../config/variables.js'
import { optionOf } from '../flags/flags-from.js'
import { serverFlags } from '../flags/server-flags.js'

const jwpScript = fileURLToPath(import.meta.resolve('#jwp'))

/** The program that starts the new server gives it its own, or must not: secrets go through the environment. */
const ownFlags = Object.fromEntries(
  Object.entries(serverFlags).filter(([, flag]) => optionOf(flag)?.ownOnly === true),
)

/**
 * @param argv the words after `jwp server`, each flag joined with its value (see `argv-rewriting.ts`)
 * @param variables the settings in force that are not in `argv`
 */
export function autoscaleProgram(
  argv: readonly string[],
  dataFolder: string | undefined,
  variables: () => Environment = () => ({}),
): AutoscaleOptions['program'] {
  const own = new Set(wordsThatSet(knownFlagsOf({ flags: ownFlags }), argv))
  const handedOn = argv.filter((word) => !own.has(word))
  return (port) => ({
    file: process.execPath,
    // Beside our own folder: what is acknowledged must survive on its disk as it would on ours.
    args: [
      jwpScript,
      'server',
      ...handedOn,
      ...(dataFolder === undefined ? [] : [`--data=${resolve(dataFolder)}-${port}`]),
    ],
    environment: { ...variables(), ...withoutAddresses },
  })
}
