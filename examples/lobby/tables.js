// The lobby's game tables. All clients read the same messages in the same order and so compute the same state. No
// coordinator has to decide which player gets the last seat.

/** How long a table stays in the lobby, in milliseconds. This bounds the history that a new client must replay. */
export const tableLifeMs = 5 * 60_000

/** Applies one message to the tables. Returns the table that its sender joined, or undefined if there is none. */
export function sitDown(tables, { user, activity, time, publisher, n }) {
  for (const [id, { since }] of tables) if (time - since > tableLifeMs) tables.delete(id)
  const { open: game, seats, join } = activity
  const isNew = typeof game === 'string' && Number.isInteger(seats) && seats >= 2 && seats <= 8
  const id = isNew ? `${publisher}/${n}` : join
  if (isNew) tables.set(id, { id, game, seats, players: [], since: time })

  const table = tables.get(id)
  if (table === undefined || isFull(table) || table.players.includes(user)) return undefined
  for (const other of tables.values())
    if (!isFull(other)) other.players = other.players.filter((player) => player !== user)
  table.players.push(user)
  return table
}

export const isFull = ({ players, seats }) => players.length === seats
