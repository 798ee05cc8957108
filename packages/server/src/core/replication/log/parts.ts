/** The dependencies of the components that publish or store entries. */
import type { OwnEntries } from '../publishers/own-entries.js'
import type { TreeParts } from '../parts.js'
import type { Persistence } from '../storage/persistence.js'

export interface LogParts extends TreeParts {
  readonly persistence: Persistence
  readonly ownEntries: OwnEntries
}
