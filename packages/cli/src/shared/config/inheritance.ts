/** Which settings reach the servers that a server, `jwp up`, `jwp demo` or `jwp chaos` starts. */
import { resolve } from 'node:path'
import type { Option } from '@jwp/protocol/options'
import { ownServerOptions, sharedServerOptions } from '@jwp/server/options'
import type { GivenValues } from './given-value.js'
import { serviceOptions } from './services.js'
import { inheritedFileVariable, variableOf, type Environment } from '../flags/variables.js'

const { operatorToken, httpToken } = ownServerOptions

/**
 * Whether an option is specific to one server, and so is not inherited. The operator token is inherited although it is
 * marked `ownOnly`, which in its case only keeps it off command lines.
 */
const isOwn = ({ ownOnly, flag }: Option): boolean =>
  ownOnly === true && flag !== operatorToken.flag && flag !== operatorToken.file

/** The variables that another server must not inherit. Its secrets are always set anew. */
export const ownVariables: readonly string[] = serviceOptions.server
  .filter((option) => isOwn(option) && !option.kind.isSecret)
  .map(variableOf)

/**
 * The environment for an autoscaled server: the shareable settings that came from variables or the file rather than
 * flags.
 */
export function sharedVariables(given: GivenValues): Environment {
  const shared = serviceOptions.server.filter((option) => !isOwn(option))
  return Object.fromEntries(
    shared.map((option) => {
      const { source = 'flag', value } = given.get(option.flag) ?? {}
      return [variableOf(option), source === 'flag' ? undefined : option.kind.show(value)]
    }),
  )
}

/** The configuration file behind an autoscaled server's variables. The server rereads it on SIGHUP. */
export interface InheritedFile {
  readonly path: string
  /** The variables whose values came from the file. */
  readonly variables: readonly string[]
}

/** @param path the configuration file that this server would reread, if it has one */
export function inheritedFileEnvironment(given: GivenValues, path: string | undefined): Environment {
  const variables = serviceOptions.server
    .filter((option) => !isOwn(option) && given.get(option.flag)?.source === 'file')
    .map(variableOf)
  return {
    [inheritedFileVariable]:
      path && JSON.stringify({ path: resolve(path), variables } satisfies InheritedFile),
  }
}

/** Removes the settings that are specific to the server for which a file was written. */
export const withoutOwnSettings = (file: GivenValues): GivenValues =>
  new Map(
    [...file].filter(([key]) =>
      serviceOptions.server.some((option) => option.flag === key && !isOwn(option)),
    ),
  )

/**
 * Environment variables for `--autoscale-command`. They pass on those settings from the configuration file that must or
 * should be equal on all servers.
 */
export function matchingVariables(given: GivenValues): Environment {
  const matching = serviceOptions.server.filter(
    ({ flag, mustMatch, shouldMatch }) => (mustMatch ?? shouldMatch) && given.get(flag)?.source === 'file',
  )
  return Object.fromEntries(
    matching.map((option) => [variableOf(option), option.kind.show(given.get(option.flag)!.value)]),
  )
}

/**
 * The variables that a local cluster inherits: tuning, policies and tokens. Its addresses and data folders come from
 * its plan.
 */
const reachLocalCluster = new Set(
  [...Object.values<Option>(sharedServerOptions), operatorToken, httpToken].map(({ env }) => env),
)

/** The variables that the processes of a local cluster must not inherit. */
export const plannedVariables: readonly string[] = [...serviceOptions.server, ...serviceOptions.clock]
  .map(variableOf)
  .filter((name) => !reachLocalCluster.has(name))
