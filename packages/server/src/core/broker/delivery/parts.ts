/** The dependencies of broker components that use message delivery, including everything that delivery builds on. */
import type { ClientWindows } from './client-windows.js'
import type { Streams } from './streams.js'
import type { HistoryParts } from '../history/parts.js'

export interface DeliveryParts extends HistoryParts {
  readonly streams: Streams
  readonly clientWindows: ClientWindows
}
