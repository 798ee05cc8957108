/** Everything that a server answers over HTTP, and the tokens that guard it. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { isIPv6 } from 'node:net'
import { hostname } from 'node:os'
import { hostOf, type DialTls } from '@jwp/lines'
import type { Address, MachineFacts, Refusal } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import {
  bearerOf,
  HttpRouter,
  whyForeign,
  whyNoAccess,
  type HttpAccessOptions,
  type MetricsRegistry,
  type SharedPort,
  type WebAccessOptions,
} from '@jwp/transport'
import { HttpClients } from './protocols/http/http-clients.js'
import { bufferLimitsOf } from './options/heap-limit.js'
import { statusRoutes } from './port/http-routes.js'
import { OpenFeeds } from './common/open-feeds.js'
import { ClusterQueries } from './operator/cluster-queries.js'
import { EventFeed } from './operator/event-feed.js'
import { OperatorAccess } from './operator/operator-access.js'
import { OperatorApi, type OperatorServer } from './operator/operator-api.js'
import { OperatorRequests } from './operator/operator-requests.js'
import { operatorRoutes } from './operator/routes.js'
import { ServerRelay } from './operator/server-relay.js'
import { TraceRoute } from './operator/trace-route.js'
import { serverMetrics, type ShellCounters } from './metrics/metrics.js'
import { pageRoutes, siteRoutes } from './port/site-routes.js'
import { watchFrom } from './watch/server-watch.js'
import type { TreeWatch } from './watch/tree-watch.js'
import { WatchApi, whyNoTree } from './watch/watch-api.js'
import type { RefusalLog } from './logging/refusal-log.js'
import type { Renewal, ServerProcessOptions } from './options/server-process-options.js'

/** The functions are called once the server has started. */
export interface HttpServerNeeds extends Omit<OperatorServer, 'cluster' | 'requests'> {
  readonly port: () => SharedPort
  /** The cluster's servers, including dead ones, so that pages served by any of them can fail over to this one. */
  readonly contacts: () => readonly Address[]
  readonly hashCounters: () => Pick<ShellCounters, 'hashes' | 'waitingHashes'>
  readonly longestTurn: () => ShellCounters['longestTurn']
  readonly machine: () => MachineFacts
  readonly refusals: RefusalLog
  readonly certificateExpiry: { addTo(registry: MetricsRegistry): MetricsRegistry }
  readonly takesTokens: boolean
  readonly tls: DialTls | undefined
}

export class HttpServer {
  readonly requests: OperatorRequests
  readonly traces: TraceRoute
  readonly cluster: ClusterQueries
  /** The generated operator token, for the runtime folder. Undefined if the operator has configured one. */
  readonly localToken: string | undefined
  readonly answer: (request: IncomingMessage, response: ServerResponse) => void
  /** Why a request's host name or origin is not allowed. */
  readonly whyForeign: (request: IncomingMessage) => string | undefined
  readonly #watch: TreeWatch
  readonly #feed: EventFeed
  readonly #openFeeds = new OpenFeeds()
  readonly #operators: OperatorAccess
  readonly #relay: ServerRelay
  readonly #eventCounts = new Map<string, number>()
  #httpToken: string | undefined
  #maxRate: number | undefined
  #metrics: MetricsRegistry | undefined

  constructor(
    options: ServerProcessOptions,
    private readonly server: HttpServerNeeds,
  ) {
    const operators = new OperatorAccess(options, (code) => this.cluster.spendElsewhere(code))
    this.#operators = operators
    this.localToken = options.operatorToken === undefined ? operators.token : undefined
    this.#httpToken = options.httpToken
    this.#maxRate = options.maxRate
    this.requests = new OperatorRequests(server.handle, () => server.core().unreached)
    this.traces = new TraceRoute(server.handle)
    this.cluster = new ClusterQueries({
      ...server,
      issueTicket: () => operators.tickets.issue(),
      spendCode: (code) => operators.passes.spend(code),
    })
    this.#relay = new ServerRelay({ cluster: this.cluster, tls: server.tls })
    this.#feed = new EventFeed(() => server.self().name)
    this.#watch = watchFrom(server)
    const ownHosts = (): (string | undefined)[] => [options.advertisedHost, options.bindHost, hostname()]
    const webAccess: WebAccessOptions = {
      ownHosts,
      allowedHosts: options.allowHosts ?? [],
      allowedOrigins: options.allowOrigins ?? [],
      otherServers: () =>
        server.contacts().map(({ host, port }) => `${isIPv6(host) ? `[${host}]` : host}:${port}`),
    }
    const httpToken = (): string | undefined => this.#httpToken
    const whyNot = (request: IncomingMessage): string | undefined => whyForeign(request, webAccess)
    const whyNotAmong = (isKept: (origin: string) => boolean): typeof whyNot => {
      const narrowed = { ...webAccess, allowedOrigins: webAccess.allowedOrigins.filter(isKept) }
      return (request) => whyForeign(request, narrowed)
    }
    const whyNotNamed = whyNotAmong((origin) => origin !== '*')
    const onRefused = ({ socket }: IncomingMessage, refusal: Refusal): void =>
      server.refusals.add({ kind: 'login', protocol: 'http', address: hostOf(socket), ...refusal })
    // A browser hides the response from the page, so only the log can tell its developer why.
    const whyNoPage: typeof whyNot = (request) => {
      const info = whyNot(request)
      if (info !== undefined) onRefused(request, { code: 'forbidden', info })
      return info
    }
    // Count a refusal as a failed login only if the request had a token, since the dashboard always tries without one
    // first.
    const noteRefusal = (request: IncomingMessage, info: string | undefined): string | undefined => {
      if (info !== undefined && bearerOf(request) !== undefined)
        onRefused(request, { code: 'bad-token', info })
      return info
    }
    const access = (): HttpAccessOptions => ({ token: httpToken(), ownHosts })
    const whyNoStatus = (request: IncomingMessage): string | undefined =>
      noteRefusal(request, whyNoAccess(request, access()))
    const http = new HttpRouter([
      ...statusRoutes(server.core, () => this.metrics(), whyNoStatus),
      ...pageRoutes(options, whyNoPage),
      ...siteRoutes(options.site, whyNoPage, options.page === undefined),
    ])
    const watchApi = new WatchApi({
      watch: this.#watch,
      passes: operators.passes,
      feeds: this.#openFeeds,
      // A proxy may serve the live page under a web origin. Apps and other pages have no use for its routes.
      whyForeign: whyNotAmong((origin) => /^https?:/i.test(origin)),
      whyNoAccess: (request) => noteRefusal(request, whyNoTree(request, access())),
      whyNoCode: (request) => noteRefusal(request, operators.whyNot(request)),
      whyFull: (request, response) => server.port().admitAsClient(request, response, true),
    })
    const httpClients = new HttpClients({
      ...server,
      httpToken,
      feeds: this.#openFeeds,
      onRefused,
      bodyBytes: bufferLimitsOf(options).requestBodies,
      whyNot: whyNoPage,
      isNamedOrigin: (request) => whyNotNamed(request) === undefined,
      whyFull: (request, response, isStream) => server.port().admitAsClient(request, response, isStream),
      maxRate: () => this.#maxRate,
    })
    const operatorServer = { ...server, requests: this.requests, cluster: this.cluster }
    const operatorApi = new OperatorApi({
      routes: operatorRoutes(operatorServer, {
        feed: this.#feed,
        traces: this.traces,
        whyFull: (response) => server.port().admitAsClient(response.req, response, true),
      }),
      access: operators,
      relay: this.#relay,
      feeds: this.#openFeeds,
      onRefused: (request, info) => onRefused(request, { code: 'bad-token', info }),
    })
    this.whyForeign = whyNot
    this.answer = (request, response) => {
      if (![operatorApi, httpClients, watchApi].some((api) => api.answer(request, response)))
        http.answer(request, response)
    }
  }

  /** Counts an event for the metrics. */
  count({ event }: ServerEvent): void {
    this.#eventCounts.set(event, (this.#eventCounts.get(event) ?? 0) + 1)
  }

  /** Records an event for `jwp events`. */
  record(event: ServerEvent): void {
    this.#feed.record(event)
  }

  renew({ operatorToken, httpToken }: Renewal): void {
    this.#httpToken = httpToken ?? this.#httpToken
    if (operatorToken !== undefined) this.#operators.renew(operatorToken)
    this.#openFeeds.endRefused()
  }

  limitRate(maxRate: number | undefined): void {
    this.#maxRate = maxRate
  }

  /** @throws Error when the metrics library cannot be loaded. The next request tries again. */
  metrics(): MetricsRegistry {
    const { core, clients, hashCounters, longestTurn, refusals } = this.server
    if (this.#metrics !== undefined) return this.#metrics
    this.#metrics = serverMetrics(
      () => ({
        status: core().status(),
        figures: core().figures(),
        counters: {
          ...clients.counters,
          unsentBytes: clients.unsentBytes,
          ...hashCounters(),
          events: this.#eventCounts,
          refusals,
          longestTurn: longestTurn(),
        },
      }),
      {
        lag: () => this.cluster.run(core().queries.subscriberLag()),
        groups: () => this.cluster.run(core().queries.groups()),
      },
    )
    return this.server.certificateExpiry.addTo(this.#metrics)
  }

  close(): void {
    this.#watch.end()
    this.traces.close()
    this.cluster.close()
    this.#relay.close()
    this.#feed.end()
  }
}
