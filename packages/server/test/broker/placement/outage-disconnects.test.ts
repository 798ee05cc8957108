/** A strict server that cannot commit disconnects its clients within the budget of each turn. */
import test from 'ava'
import { TurnBudget } from '#dist/core/base/turn-budget.js'
import { OutageDisconnects } from '#dist/core/broker/placement/outage-disconnects.js'
import { clientState } from '../../support/component-fixture.js'
import { range } from '../../support/history-core.js'
import { partial } from '../../support/partial.js'

/**
 * @param spentUs what other work takes of each turn's budget
 * @returns how many of 3,000 logged-in clients each turn closes, and how many connections stay
 */
function closedPerTurn(spentUs: number) {
  const clients = new Set(range(0, 3_001).map((id) => clientState(id)))
  for (const client of clients.values().drop(1)) client.member = partial({ username: 'sensor' })
  const turnBudget = new TurnBudget()
  const disconnects = new OutageDisconnects(
    partial({
      turnBudget,
      mode: { strict: { availability: { service: 'off' }, clusterMode: { home: undefined } } },
      sessions: { all: () => clients, close: (client) => void clients.delete(client) },
    }),
  )
  const counts: number[] = []
  do {
    const before = clients.size
    turnBudget.spend(spentUs)
    disconnects.advance()
    counts.push(before - clients.size)
  } while (turnBudget.refill())
  return { counts, left: clients.size }
}

test('an outage disconnects 100 logged-in clients per turn, and asks for turns until none is left', (t) => {
  t.deepEqual(closedPerTurn(0), { counts: Array(30).fill(100), left: 1 })
})

test('an outage disconnects 40 clients in a turn whose budget other work has spent', (t) => {
  t.deepEqual(closedPerTurn(20_000), { counts: Array(75).fill(40), left: 1 })
})
