/** `/healthz` and `/livez` for all; `/status` and `/metrics` for programs of this machine, or for requests with the token. */
import type { ServerStatus } from '@jwp/protocol'
import type { ServerCore } from '@jwp/server/core'
import { jsonAnswer, type HttpAnswer, type HttpRoute, type MetricsRegistry } from '@jwp/transport'

/**
 * @param metrics called lazily, since loading the metrics library would slow down the start
 * @param whyNot why a request for `/status` or `/metrics` is refused
 */
export function statusRoutes(
  core: () => ServerCore,
  metrics: () => MetricsRegistry,
  whyNot: NonNullable<HttpRoute['whyNot']>,
): HttpRoute[] {
  return [
    { path: '/healthz', answer: () => healthOf(core().status(), core().hasCaughtUp()) },
    // An answer shows that the event loop runs. A restart would not help a server that is merely not ready.
    { path: '/livez', answer: () => ({ text: 'ok\n' }) },
    { path: '/status', whyNot, answer: () => jsonAnswer(withoutSecrets(core().status())) },
    {
      path: '/metrics',
      whyNot,
      answer: () => metrics().answer(),
      // Loading fails if no file descriptor is free, or the program's files were removed.
      onFailure: 'cannot load the metrics library',
    },
  ]
}

/** A server is healthy if it is in a tree and accepts clients. */
function healthOf(
  { role, leaving, draining, diskStalled, strict }: ServerStatus,
  hasCaughtUp: boolean,
): HttpAnswer {
  if (leaving) return { code: 503, text: 'leaving\n' }
  if (diskStalled) return { code: 503, text: 'the disk has stalled\n' }
  if (draining) return { code: 503, text: 'draining: clients are sent to other servers\n' }
  // The reason names servers, so it is only in `/status`.
  if (strict !== undefined && strict.service !== 'on') return { code: 503, text: 'no committing root\n' }
  if (role === 'orphan') return { code: 503, text: 'looking for a parent\n' }
  if (!hasCaughtUp) return { code: 503, text: 'catching up with the log\n' }
  return { text: 'ok\n' }
}

/** The status without the servers' secrets, so that unauthenticated peers may see it. */
export function withoutSecrets(status: ServerStatus): object {
  return JSON.parse(
    JSON.stringify(status, (key, value: unknown) => (key === 'secret' ? undefined : value)),
  ) as object
}
