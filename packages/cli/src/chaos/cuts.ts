/** The kinds of partition, as predicates over sender and receiver. */
import type { Cut, Party } from './cut-board.js'
import type { Way } from './fault.js'

/** Partitions two groups. The blocked direction is relative to the first group. */
function between(isInside: (party: Party) => boolean, isOutside: (party: Party) => boolean, way: Way): Cut {
  return (speaker, listener) => {
    const isSaid = isInside(speaker) && isOutside(listener)
    const isHeard = isOutside(speaker) && isInside(listener)
    return (way !== 'deaf' && isSaid) || (way !== 'mute' && isHeard)
  }
}

/** Isolates one party from all others. */
export const cutOff = (name: Party, way: Way): Cut =>
  between(
    (party) => party === name,
    (party) => party !== name,
    way,
  )

export const cutPair = (name: Party, other: Party, way: Way): Cut =>
  between(
    (party) => party === name,
    (party) => party === other,
    way,
  )

/** Partitions `side` from the other servers. Clocks and clients still reach both sides. */
export const cutApart = (side: readonly Party[], servers: readonly Party[]): Cut =>
  between(
    (party) => side.includes(party),
    (party) => servers.includes(party) && !side.includes(party),
    'both',
  )

export const cutFrom = (name: Party, others: readonly Party[]): Cut => cutApart([name], others)

export const cutFromClients = (name: Party): Cut => cutPair(name, 'client', 'both')
