/** `/healthz` and `/livez` for all; `/status` and `/metrics` for programs of this machine, or for requests with the token. */
import type { IncomingMessage } from 'node:http'
import type { ServerStatus } from '@jwp/protocol'
import {
  HttpRouter,
  jsonAnswer,
  whyNoAccess,
  type HttpAccessOptions,
  type HttpAnswer,
  type HttpRoute,
  type MetricsRegistry,
} from '@jwp/transport'

export interface HttpRoutesOptions extends HttpAccessOptions {
  /** Answered besides. */
  readonly others: readonly HttpRoute[]
  /** Sees why each request for `/status` or `/metrics` is refused, and passes that on. */
  readonly noteRefusal: (request: IncomingMessage, info: string | undefined) => string | undefined
  readonly status: () => ServerStatus
  readonly hasCaughtUp: () => boolean
  /** The library of the metrics is loaded after the start, because it would slow the start down. */
  readonly metrics: () => MetricsRegistry
}

export function httpRoutes(options: HttpRoutesOptions): HttpRouter {
  const whyNot: HttpRoute['whyNot'] = (request) => options.noteRefusal(request, whyNoAccess(request, options))
  return new HttpRouter([
    { path: '/healthz', answer: () => healthOf(options.status(), options.hasCaughtUp()) },
    // An answer shows that the event loop runs. A restart would not help a server that is merely not ready.
    { path: '/livez', answer: () => ({ text: 'ok\n' }) },
    { path: '/status', whyNot, answer: () => jsonAnswer(withoutSecrets(options.status())) },
    {
      path: '/metrics',
      whyNot,
      answer: () => options.metrics().answer(),
      // No descriptor is free, or the program's files are gone.
      onFailure: 'cannot load the metrics library',
    },
    ...options.others,
  ])
}

/** Healthy: in a tree, and clients are welcome. */
function healthOf({ role, leaving, draining }: ServerStatus, hasCaughtUp: boolean): HttpAnswer {
  if (leaving) return { code: 503, text: 'leaving\n' }
  if (draining) return { code: 503, text: 'draining: clients are sent to other servers\n' }
  if (role === 'orphan') return { code: 503, text: 'looking for a parent\n' }
  if (!hasCaughtUp) return { code: 503, text: 'catching up with the log\n' }
  return { text: 'ok\n' }
}

/** What unauthenticated peers may see: where servers are, never what they accept. */
export function withoutSecrets(status: ServerStatus): object {
  return JSON.parse(
    JSON.stringify(status, (key, value: unknown) => (key === 'secret' ? undefined : value)),
  ) as object
}
