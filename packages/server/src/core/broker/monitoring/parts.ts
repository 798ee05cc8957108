/** The dependencies that operators' queries share. */
import type { GroupReports } from '../groups/group-reports.js'
import type { Members } from '../groups/members.js'
import type { GroupParts } from '../groups/parts.js'
import type { HistoryWriter } from '../history/writing/history-writer.js'

export interface QueryParts extends GroupParts {
  readonly groupReports: Pick<GroupReports, 'all'>
  readonly historyWriter: Pick<HistoryWriter, 'capacity'>
  readonly members: Pick<Members, 'of'>
}
