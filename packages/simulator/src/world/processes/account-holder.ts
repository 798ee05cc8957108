/** A simulated client of any implementation that has registered a username. */
import type { ClientProcess } from './client-process.js'

export type AccountHolder = ClientProcess & { readonly secret: string | undefined }
