/** Which settings reach the servers that a server, `jwp up`, `jwp demo` or `jwp chaos` starts. */
import type { Option } from '@jwp/protocol/options'
import { ownServerOptions, sharedServerOptions } from '@jwp/server/options'
import type { GivenValues } from './given-value.js'
import { serviceOptions } from './services.js'
import { variableOf, type Environment } from './variables.js'

const { operatorToken, httpToken } = ownServerOptions

/**
 * Whether an option is specific to one server. The operator token is `ownOnly` just to keep it off command lines, and
 * may be shared.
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

/** For `--autoscale-command`: the file's settings that must match in a cluster, as if they had been variables. */
export function matchingVariables(given: GivenValues): Environment {
  const matching = serviceOptions.server.filter(
    ({ flag, mustMatch }) => mustMatch && given.get(flag)?.source === 'file',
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
