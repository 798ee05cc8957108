/** The operator's routes that answer from the core. Those with state of their own are added by the HTTP server. */
import { backupRoute } from './backup-route.js'
import { clientRoutes } from './client-routes.js'
import { clusterRoutes } from './cluster-routes.js'
import { logRoute } from './log-route.js'
import { storageRoutes } from './storage-routes.js'
import { topicRoutes } from './topic-routes.js'
import { userRoutes } from './user-routes.js'

export const operatorRoutes = [
  ...[backupRoute, logRoute],
  ...[clientRoutes, clusterRoutes, storageRoutes, topicRoutes, userRoutes].flat(),
]
