/** Answers the local page's operator requests from whichever server of the local cluster is running. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { TlsIdentity } from '@jwp/lines'
import type { LocalServer } from '@jwp/server/internal'
import { askAsOperator, findLocalServer, type OperatorResponse } from '../../shared/access/ask-as-operator.js'
import { settingsOf, type FlagValues } from '../../shared/flags/flags-from.js'
import type { LocalCluster } from '../../shared/cluster/local-cluster.js'
import type { ClusterPlan, ServerPlan } from '../../shared/cluster/cluster-plan.js'
import { operatorOptions } from '../../shared/access/operator-options.js'
import { tlsOptions } from '../../shared/options/tls-options.js'
import { givenSecret } from '../../shared/secrets/given-secret.js'
import { tlsIdentityFrom } from '../../shared/secrets/tls-files.js'

export function askRunningServer(
  cluster: LocalCluster,
): (url: string, body: object | undefined) => Promise<OperatorResponse> {
  const { plan } = cluster
  const tls = tlsOf(plan)
  // A restarted server may still be catching up, so the one that answered last stays the first choice.
  let preferred: ServerPlan | undefined
  return async (url, body) => {
    const servers = cluster
      .runningServers()
      .filter(({ name }) => !cluster.isPaused(name))
      .sort((a, b) => Number(b === preferred) - Number(a === preferred))
    let failure = new Error('no server is running')
    for (const server of servers) {
      const token = tokenOf(plan, server)
      if (token === undefined) continue
      try {
        const response = await askAsOperator({ host: plan.host, port: server.port, token, tls }, url, body)
        // Do not forward a 403, which the page would mistake for a refusal of its own credentials.
        if (response.code === 403) failure = new Error(`${server.name} refused its operator token`)
        else {
          preferred = server
          return response
        }
      } catch (error) {
        failure = error as Error
        // An action that may have arrived must not be repeated.
        if (
          body !== undefined &&
          (failure.cause as NodeJS.ErrnoException | undefined)?.code !== 'ECONNREFUSED'
        )
          break
      }
    }
    throw failure
  }
}

/**
 * A server's operator token, or undefined if it is not listening yet. It is read per request, because a restart changes
 * it.
 */
function tokenOf({ host, runtimeFolder }: ClusterPlan, { port }: ServerPlan): string | undefined {
  const entry = runtimeFolder === undefined ? findLocalServer(host, port) : entryIn(runtimeFolder, port)
  // A token from the environment, which the servers inherit, is not in the runtime folder.
  return entry && (entry.operatorToken ?? givenSecret(operatorOptions.operatorToken, {}))
}

/** The demo's servers have a runtime folder of their own. */
function entryIn(folder: string, port: number): LocalServer | undefined {
  try {
    return JSON.parse(readFileSync(join(folder, `server-${port}.json`), 'utf8')) as LocalServer
  } catch {
    return undefined
  }
}

/** The certificate that the servers were started with. */
function tlsOf({ serverFlags = [] }: ClusterPlan): TlsIdentity | undefined {
  const options = Object.fromEntries(
    Object.values(tlsOptions).map(({ flag }) => [flag, { type: 'string' } as const]),
  )
  const { values } = parseArgs({ args: [...serverFlags], options, strict: false })
  return tlsIdentityFrom(settingsOf(tlsOptions, values as FlagValues<typeof tlsOptions>))
}
