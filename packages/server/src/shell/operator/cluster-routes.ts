/** Operator routes for the servers of the cluster. */
import { hasOrigin, steadyUnixMs } from '@jwp/lines'
import { newestLevel, type ServerStatus } from '@jwp/protocol'
import type { DrainProgress, LoadReport, ServerFigures } from '@jwp/server/core'
import { withoutSecrets } from '../port/http-routes.js'
import type { SilentServer } from '../watch/network-view.js'
import { oneOf, operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'
import { serverVersions, type ServerVersions } from './server-versions.js'

export interface DrainAnswer extends DrainProgress {
  readonly server: string
}

/**
 * `jwp drain`: GET reports its progress; POST starts it, cancels it, or stops the server.
 * GET `/drain?lacking` lists the pending messages that this server has dropped.
 */
const drainRoute = ({ core, handle, self, requests }: OperatorServer): OperatorRoute => {
  const now = (): DrainAnswer => ({ server: self().name, ...core().drainProgress })
  return {
    path: '/drain',
    parameters: ['lacking'],
    fields: ['wish', 'afterDrain'],
    read: (query) => [200, query.has('lacking') ? { lacking: [...core().lackingPending()] } : now()],
    change: async (body) => {
      const action = oneOf(['drain', 'undo', 'leave'] as const, body['wish'], 'wish')
      if (action === 'leave') {
        const { strict, draining, leaving } = core().status()
        if (strict !== undefined && !leaving) {
          if (draining === true) {
            // Another server may have failed since the drain was reported as done.
            const answer = await requests.ask({ type: 'drain', isOn: true })
            if (answer[0] !== 200) return answer
          } else if (body['afterDrain'] === true) return [409, { error: 'the drain was cancelled' }]
        }
        const before = now()
        // Shut down only after the response has been sent.
        setImmediate(() => handle({ type: 'leave' }))
        return [200, before]
      }
      const answer = await requests.ask({ type: 'drain', isOn: action === 'drain' })
      return answer[0] === 200 ? [200, now()] : answer
    },
  }
}

/** `jwp promote`: POST makes this strict server the root. */
const promoteRoute = ({ core, self, requests }: OperatorServer): OperatorRoute => ({
  path: '/promote',
  fields: ['acceptLoss'],
  change: async ({ acceptLoss }) => {
    if (acceptLoss !== true) throw new Error('acceptLoss must be true')
    const answer = await requests.ask({ type: 'promote' })
    return answer[0] === 200 ? [200, { server: self().name, ...core().status().strict }] : answer
  },
})

/** The response of GET `/level`. */
export interface LevelAnswer extends ServerVersions {
  /** The cluster's level. */
  readonly level: number
  /** The newest feature level that all servers support. */
  readonly speaks: number
  /** The names of the servers that do not support `newest`. */
  readonly behind: readonly string[]
  /** The newest feature level that this server supports. */
  readonly newest: number
}

/** `jwp level`: GET reports the cluster's feature level and the newest that its servers support; POST raises it. */
const levelRoute = ({ core, cluster, requests }: OperatorServer): OperatorRoute => ({
  path: '/level',
  fields: ['level'],
  read: async () => {
    const view = await cluster.walk()
    const { log, speaks, by = [] } = core().status().levels!
    const answer: LevelAnswer = {
      level: log,
      speaks,
      newest: newestLevel,
      ...serverVersions(view, newestLevel, by),
    }
    return [200, answer]
  },
  change: async ({ level, by }) => {
    if (!Number.isSafeInteger(level) || (level as number) < 1)
      throw new Error('level must be an integer, 1 or more')
    const [status, answer] = await requests.ask({
      type: 'raise-level',
      level: level as number,
      by: operatorNameIn(by),
    })
    return [status, status === 200 ? { ...answer, level: core().status().levels!.log } : answer]
  },
})

export interface LoadAnswer {
  /** The server's monotonic clock, in Unix milliseconds. */
  readonly nowMs: number
  /** The server's status, without secrets. */
  readonly status: ServerStatus
  readonly figures: ServerFigures
  readonly report: LoadReport
  /** Processor time since the start, of all threads. */
  readonly cpuMs: number
  readonly memoryBytes: number
}

/**
 * `jwp top` polls each server for its status and load.
 * GET `/load?after=INDEX`: topics are those of the messages after this log index.
 */
const loadRoute = ({ core, cluster }: OperatorServer): OperatorRoute => ({
  path: '/load',
  parameters: ['after'],
  read: async (query) => {
    const after = Number(query.get('after') ?? Infinity)
    if (Number.isNaN(after)) throw new Error('after must be a log index')
    const report = await cluster.run(core().queries.load(after))
    const { user, system } = process.cpuUsage()
    const answer = {
      nowMs: steadyUnixMs(),
      status: withoutSecrets(core().status()) as ServerStatus,
      figures: core().figures(),
      report,
      cpuMs: (user + system) / 1_000,
      memoryBytes: process.memoryUsage.rss(),
    } satisfies LoadAnswer
    return [200, answer]
  },
})

export interface ListedServer {
  readonly name: string
  /** The server's advertised `host:port`. */
  readonly place: string
}

/** The response of GET `/servers`. Servers that cannot relay requests send only the names and places. */
export interface ServersAnswer {
  readonly servers: readonly (ListedServer & { readonly status?: ServerStatus })[]
  readonly silent?: readonly SilentServer[]
  /** The name of the server that answers. */
  readonly self?: string
  /** Whether the request is known to have come through a proxy, which may choose another server for the next one. */
  readonly isProxied?: boolean
}

/** GET `/servers`: the servers of the cluster. With `?status`, each has its status, without secrets. */
const serversRoute = ({ cluster, self }: OperatorServer): OperatorRoute => ({
  path: '/servers',
  parameters: ['status'],
  read: async (query, request) => {
    const { servers, silent } = await cluster.walk()
    const answer: ServersAnswer = {
      servers: servers.map((status) => ({
        name: status.name,
        place: `${status.hostname}:${status.port}`,
        ...(query.has('status') && { status: withoutSecrets(status) as ServerStatus }),
      })),
      silent,
      self: self().name,
      isProxied: hasOrigin(request.socket) || 'x-forwarded-for' in request.headers,
    }
    return [200, answer]
  },
})

export const clusterRoutes = [drainRoute, promoteRoute, levelRoute, loadRoute, serversRoute]
