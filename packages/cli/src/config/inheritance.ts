/** Which settings reach the servers that a server, `jwp up`, `jwp demo` or `jwp chaos` starts. */
import type { Option } from '@jwp/protocol/options'
import { ownServerOptions, sharedServerOptions } from '@jwp/server/options'
import type { GivenValues } from './given-value.js'
import { serviceOptions } from './services.js'
import { variableOf, type Environment } from './variables.js'

const { operatorToken, httpToken } = ownServerOptions

/** The operator token is kept off command lines like a server's own options, but a cluster may share it. */
const isOwn = ({ ownOnly, flag }: Option): boolean =>
  ownOnly === true && flag !== operatorToken.flag && flag !== operatorToken.file

/** The variables that another server must not inherit. Its secrets are always set anew. */
export const ownVariables: readonly string[] = serviceOptions.server
  .filter((option) => isOwn(option) && !option.kind.isSecret)
  .map(variableOf)

/** The settings that an autoscaled server gets in its environment: those that were not typed, and are not its own. */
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

/** Tuning and policies reach a local cluster. Where its processes listen and store their data is planned for them. */
const reachLocalCluster = new Set(
  [...Object.values<Option>(sharedServerOptions), operatorToken, httpToken].map(({ env }) => env),
)

/** The variables that the processes of a local cluster must not inherit. */
export const plannedVariables: readonly string[] = [...serviceOptions.server, ...serviceOptions.clock]
  .map(variableOf)
  .filter((name) => !reachLocalCluster.has(name))
