/** The consumer groups. */
import type { GroupReport } from '@jwp/protocol'
import { counted, numeral } from '../format.js'
import { Notices } from '../operator/notices.js'
import { Pager } from '../operator/pager.js'
import { Table, type Column } from '../operator/table.js'
import { Text } from '../operator/text.js'
import { usePolled, useRevision } from '../operator/use-polled.js'
import { changed, type Route } from '../route.js'
import { GroupCard } from './group-card.js'

const pageSize = 50

export function GroupsView({ route }: { readonly route: Route }) {
  const { group: chosen, cursor } = route.params
  const [revision, refresh] = useRevision()
  const result = usePolled<{ groups: readonly GroupReport[] }>('groups', { revision })
  const groups = result.answer?.groups
  // The API returns all groups, so the cursor is an offset.
  const start = Math.max(0, Number(cursor) || 0)
  const end = start + pageSize
  return (
    <div class="split">
      <section class="card" aria-labelledby="list">
        <div class="bar">
          <h2 id="list">Groups</h2>
          {groups && <p class="soft">{counted(groups.length, 'group')}</p>}
        </div>
        <Notices result={result} />
        {groups?.length === 0 && (
          <p class="soft">A group appears when a client consumes jobs or makes a shared subscription.</p>
        )}
        {groups !== undefined && groups.length > 0 && (
          <Table
            label="List of groups"
            columns={columnsFor(route)}
            rows={groups.slice(start, end)}
            keyOf={({ name, filter }) => `${name}/${filter}`}
            isChosen={({ name }) => name === chosen}
          />
        )}
        <Pager
          of="groups"
          cursor={cursor}
          next={end < (groups?.length ?? 0) ? String(end) : undefined}
          go={(cursor) => location.assign(changed(route, { cursor }))}
        />
      </section>
      {chosen !== undefined && groups !== undefined && (
        <GroupCard
          key={chosen}
          name={chosen}
          groups={groups.filter(({ name }) => name === chosen)}
          closed={changed(route, { group: undefined })}
          onRetry={refresh}
        />
      )}
    </div>
  )
}

const marked = (count: number, tone: string) =>
  count === 0 ? '0' : <span class={`tag ${tone}`}>{numeral(count)}</span>

const columnsFor = (route: Route): Column<GroupReport>[] => [
  {
    title: 'Group',
    cell: ({ name }) => (
      <a href={changed(route, { group: name })}>
        <Text of={name} />
      </a>
    ),
  },
  { title: 'Filter', needs: 'medium', cell: ({ filter }) => <Text of={filter} /> },
  { title: 'Members', isNumeric: true, cell: ({ members }) => numeral(members.length) },
  { title: 'Lag', isNumeric: true, cell: ({ lag }) => marked(lag, 'warn') },
  { title: 'In flight', isNumeric: true, needs: 'medium', cell: ({ inFlight }) => numeral(inFlight) },
  { title: 'Missed', isNumeric: true, needs: 'wide', cell: ({ missed }) => marked(missed, 'bad') },
  { title: 'Dead letters', isNumeric: true, cell: ({ deadLetters }) => marked(deadLetters, 'bad') },
]
