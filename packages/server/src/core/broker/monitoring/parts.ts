/** The dependencies that operators' queries share. */
import type { GroupReports } from '../groups/group-reports.js'
import type { Members } from '../groups/members.js'
import type { GroupParts } from '../groups/parts.js'

export interface QueryParts extends GroupParts {
  readonly groupReports: Pick<GroupReports, 'all'>
  readonly members: Pick<Members, 'of'>
}
