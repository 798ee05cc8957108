/** Builds what works on the projection of consumer groups. */
import { Journal, type JournalNeeds } from '../persistent/journal.js'
import { Consumers, type ConsumersNeeds } from './consumers.js'
import { Dispatcher, type DispatcherNeeds } from './dispatcher.js'
import { GroupDeletions, type GroupDeletionsNeeds } from './group-deletions.js'
import { GroupReports, type GroupReportsNeeds } from './group-reports.js'
import { JobsReader, type JobsReaderNeeds } from './jobs-reader.js'
import { Members, type MembersNeeds } from './members.js'
import type { Operation } from './rows.js'
import type { SettledAheadNeeds } from './settled-ahead.js'

type Needs = Omit<
  ConsumersNeeds &
    DispatcherNeeds &
    GroupDeletionsNeeds &
    GroupReportsNeeds &
    JobsReaderNeeds &
    JournalNeeds &
    MembersNeeds &
    SettledAheadNeeds,
  'groupJournal' | 'jobsReader' | 'members'
>

export function createGroups(needs: Needs) {
  const groupJournal = new Journal<Operation>(needs, 'group')
  const base = { ...needs, groupJournal, jobsReader: new JobsReader(needs) }
  const members = new Members(base)
  return {
    groupJournal,
    members,
    dispatcher: new Dispatcher(base),
    consumers: new Consumers({ ...base, members }),
    groupDeletions: new GroupDeletions(base),
    groupReports: new GroupReports(base),
  }
}
