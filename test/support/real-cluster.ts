/** A cluster on loopback for one test. Its processes are killed when the test ends. */
import type { ExecutionContext } from 'ava'
import { LoopbackCluster } from './loopback-cluster.js'

/**
 * Long timeouts keep a busy test machine from causing failovers, and a low free-space threshold keeps a nearly full
 * disk from evicting history. Flags override these variables, and autoscaled servers inherit them.
 */
export const steadyEnvironment = {
  JWP_SILENCE_LIMIT: '15s',
  JWP_DISK_TIMEOUT: '1min',
  JWP_HISTORY_MIN_FREE: '16MiB',
}

/** Options for a cluster in which every side of a partition continues. */
export const availableMode = { environment: { JWP_STRICT: 'false' } }

export class RealCluster extends LoopbackCluster {
  /** @param options `productTimeouts` is for tests in which a server must notice, or tolerate, silence */
  constructor(t: ExecutionContext, { productTimeouts = false, environment = {} } = {}) {
    const variables: Record<string, string> = { ...steadyEnvironment, ...environment }
    if (productTimeouts) delete variables['JWP_SILENCE_LIMIT']
    super({ environment: variables })
    t.teardown(async () => {
      if (!t.passed) t.log(this.logs().slice(-8_000))
      await this.end()
    })
  }
}
