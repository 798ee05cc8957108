/** The dependencies available to the folders above `delivery/`. */
import type { ClientWindows } from './client-windows.js'
import type { Streams } from './streams.js'
import type { HistoryParts } from '../history/parts.js'

export interface DeliveryParts extends HistoryParts {
  readonly streams: Streams
  readonly clientWindows: ClientWindows
}
