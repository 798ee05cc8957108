/** All routes of the operator API. A test compares them with `docs/reference/operator-api.yaml`. */
import type { ServerResponse } from 'node:http'
import { backupRoute } from './backup-route.js'
import { clientRoutes } from './client-routes.js'
import { clusterRoutes } from './cluster-routes.js'
import type { EventFeed } from './event-feed.js'
import { eventsRoute } from './events-route.js'
import { logRoute } from './log-route.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'
import { storageRoutes } from './storage-routes.js'
import { topicRoutes } from './topic-routes.js'
import type { TraceRoute } from './trace-route.js'
import { userRoutes } from './user-routes.js'

/** The event and trace streams. The HTTP server owns them, since it feeds and closes them. */
interface Streams {
  readonly feed: EventFeed
  readonly traces: TraceRoute
  readonly whyFull: (response: ServerResponse) => string | undefined
}

export const operatorRoutes = (
  server: OperatorServer,
  { feed, traces, whyFull }: Streams,
): OperatorRoute[] => [
  ...[backupRoute, logRoute, clientRoutes, clusterRoutes, storageRoutes, topicRoutes, userRoutes]
    .flat()
    .map((route) => route(server)),
  eventsRoute(feed, whyFull),
  traces,
]
