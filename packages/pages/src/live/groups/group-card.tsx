/**
 * The detail card for all consumer groups with one name. They share their dead letters, but each has its own filter,
 * members and lag.
 */
import type { GroupReport } from '@jwp/protocol'
import { numeral } from '../format.js'
import { Detail, Facts } from '../operator/detail.js'
import { Messages } from '../operator/messages.js'
import { Problem } from '../operator/notices.js'
import { listEveryMs } from '../operator/poll.js'
import { Table, type Column } from '../operator/table.js'
import { Text } from '../operator/text.js'
import { hashOf } from '../route.js'
import { shortName } from '../short-name.js'
import { Retry } from './retry.js'

interface GroupCardProps {
  readonly name: string
  readonly groups: readonly GroupReport[]
  readonly closed: string
  readonly onRetry: () => void
}

export function GroupCard({ name, groups, closed, onRetry }: GroupCardProps) {
  return (
    <Detail kind="Group" name={name} closed={closed}>
      {groups.length === 0 ? (
        <Problem failure={{ status: 404, error: `there is no group ${JSON.stringify(name)}` }} />
      ) : (
        <>
          {groups.map((group) => (
            <Group key={group.filter} {...group} />
          ))}
          <Messages title="Dead letters" filter={`$dead/${name}/#`} everyMs={listEveryMs} />
          <Retry
            name={name}
            isPossible={groups.some(({ deadLetters }) => deadLetters > 0)}
            onRetry={onRetry}
          />
        </>
      )}
    </Detail>
  )
}

const maxShownMembers = 50

const memberColumns: Column<GroupReport['members'][number]>[] = [
  { title: 'Member', cell: ({ username }) => <Text of={username} /> },
  { title: 'Server', cell: ({ server }) => <Text of={shortName(server)} /> },
  {
    title: 'In flight',
    isNumeric: true,
    cell: (it) => `${numeral(it.inFlight)} of ${numeral(it.concurrency)}`,
  },
]

function Group({ filter, isDurable, members, lag, inFlight, deadLetters, missed }: GroupReport) {
  return (
    <>
      <Facts
        of={{
          Filter: (
            <a href={hashOf('topics', { filter })}>
              <Text of={filter} />
            </a>
          ),
          Lifetime: isDurable ? 'durable' : 'ends with its members',
          Lag: numeral(lag),
          'In flight': numeral(inFlight),
          'Dead letters so far': numeral(deadLetters),
          Missed: numeral(missed),
        }}
      />
      {members.length === 0 ? (
        <p class="notice">It has no members, so its jobs wait.</p>
      ) : (
        <Table
          label={`Members for ${filter}`}
          columns={memberColumns}
          rows={members.slice(0, maxShownMembers)}
          keyOf={(_, index) => String(index)}
        />
      )}
      {members.length > maxShownMembers && <p>and {numeral(members.length - maxShownMembers)} more</p>}
    </>
  )
}
