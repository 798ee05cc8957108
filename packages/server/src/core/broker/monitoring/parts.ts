/** The dependencies that operators' queries share. */
import type { Members } from '../groups/members.js'
import type { GroupParts } from '../groups/parts.js'

export interface QueryParts extends GroupParts {
  readonly members: Pick<Members, 'of'>
}
