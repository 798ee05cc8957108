/** The clock's HTTP routes: `/healthz`, `/status` and `/metrics`. None of them reveals a secret. */
import { visibleText } from '@jwp/protocol'
import { HttpRouter, jsonAnswer, type HttpAnswer, type MetricsRegistry } from '@jwp/transport'
import type { LeadershipState } from './clock-engine.js'

export interface HttpRoutesOptions {
  readonly status: () => object
  /** Creates the metrics at the first request, since loading their library would slow down every start. */
  readonly metrics: () => MetricsRegistry
  /** The election state, or undefined for a standalone clock. */
  readonly leadership: () => LeadershipState | undefined
}

export function httpRoutes(options: HttpRoutesOptions): HttpRouter {
  let made: MetricsRegistry | undefined
  return new HttpRouter([
    { path: '/healthz', answer: () => healthOf(options.leadership()) },
    { path: '/status', answer: () => jsonAnswer(options.status()) },
    {
      path: '/metrics',
      // If loading fails, the next request tries again.
      answer: () => (made ??= options.metrics()).answer(),
      // Loading fails if no file descriptor is free, or if the installed files were removed.
      onFailure: 'cannot load the metrics library',
    },
  ])
}

/** A clock is healthy if it is standalone, is the leader, or knows the leader. */
function healthOf(leadership: LeadershipState | undefined): HttpAnswer {
  if (leadership === undefined || leadership.isLeader || leadership.leader !== undefined)
    return { text: 'ok\n' }
  const trouble = leadership.trouble === undefined ? '' : `: ${visibleText(leadership.trouble)}`
  return { code: 503, text: `no known clock leader${trouble}\n` }
}
