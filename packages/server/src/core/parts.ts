/** The components of all layers, for the files that stack them. */
import type { Shared } from './base/shared.js'
import type { Broker } from './broker/create-broker.js'
import type { Replication } from './replication/create-replication.js'

export type Parts = Shared & Replication['services'] & Replication['internals'] & Broker['parts']
