/** Samples the tree from one server: takes its own status, then polls its neighbours and the servers that they list. */
import type { Address } from '@jwp/protocol'
import type { DialTls } from '@jwp/lines'
import type { ServerCore } from '@jwp/server/core'
import { busiestTopics, sampleOf } from './sample-of.js'
import { StatusLines } from './status-lines.js'
import { TreeWatch } from './tree-watch.js'
import { isAt, walkNetwork, type AskStatus, type StatusTarget } from './walk-network.js'

const everyMs = 1_000

export interface ServerWatchNeeds {
  readonly self: () => Address
  readonly core: () => ServerCore
  /** TLS settings, or undefined for plain TCP. */
  readonly tls: DialTls | undefined
}

export function watchFrom({ self, core, tls }: ServerWatchNeeds): TreeWatch {
  const connections = new StatusLines(tls)
  const ask: AskStatus = (target) =>
    isAt(self(), target) ? Promise.resolve(core().status()) : connections.ask(target)
  /**
   * The servers that answered the last poll. They are polled again, since no server lists one that has just lost its
   * parent.
   */
  let known: readonly StatusTarget[] = []
  return new TreeWatch({
    everyMs,
    rest: () => {
      known = []
      connections.close()
    },
    look: async () => {
      const atMs = Date.now()
      const { answered, ...view } = await walkNetwork([self(), ...known], ask)
      const asked = new Set(known.map(({ host, port }) => `${host}:${port}`))
      known = answered
      // Leave out an unresponsive server that was polled only because it answered last time. It has left the cluster.
      const peers = new Set(
        core()
          .status()
          .peers?.map(({ name }): string => name),
      )
      const silent = view.silent.filter(
        ({ id, endpoint: { hostname, port } }) =>
          id !== undefined || peers.has(`${hostname}:${port}`) || !asked.has(`${hostname}:${port}`),
      )
      return sampleOf(
        { ...view, silent },
        atMs,
        busiestTopics(core().inspect().entryAt, core().status().log.last),
      )
    },
  })
}
