/** Whether another server is alive that is neither shutting down nor about to be refused. */
import type { ServerProcess } from '../processes/server-process.js'
import type { FaultScene } from './fault-scene.js'

export function isAnyLeft(scene: FaultScene, without: ServerProcess): boolean {
  return scene
    .alive()
    .some((server) => server !== without && !server.isAskedToLeave && !scene.newcomers.has(server.host))
}
