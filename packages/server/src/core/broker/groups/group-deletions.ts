/** Deletes all groups of one name for an operator, and answers once that is applied here. */
import type { Platform } from '@jwp/protocol'
import type { Outbox } from '../../outbox.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Groups } from './groups.js'
import type { Operation } from './rows.js'

export interface GroupDeletionsNeeds {
  readonly groups: Pick<Groups, 'all'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly outbox: Pick<Outbox, 'push'>
}

export class GroupDeletions {
  constructor(private readonly needs: GroupDeletionsNeeds) {}

  /** @param request the shell's request id, repeated in the answer */
  make(request: number, name: string): void {
    const { groups, ownEntries, platform, outbox } = this.needs
    // The barrier brings the table up to date. If it has a group, the feature level allows the entry.
    ownEntries.publish('barrier', new Uint8Array(0), () => {
      const operations = [...groups.all.values()]
        .filter(({ row }) => row.name === name)
        .map(({ id }): Operation => ({ does: 'delete', group: id }))
      if (operations.length === 0) {
        const info = `there is no group ${JSON.stringify(name)}: nothing was deleted`
        return outbox.push({ type: 'answer-operator', request, info })
      }
      ownEntries.publish('group', platform.encodeUtf8(JSON.stringify(operations)), (index) =>
        outbox.push({ type: 'answer-operator', request, index }),
      )
    })
  }
}
