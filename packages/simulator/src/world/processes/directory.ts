/** How a client that chooses its servers by name finds them. */
import type { ServerProcess } from './server-process.js'

export interface Directory {
  endpointOf(server: string): string
  serverAt(endpoint: string): ServerProcess | undefined
}
