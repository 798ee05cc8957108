/** The kinds of partition, as predicates over sender and receiver. */
import type { Partition, Party } from './partition-table.js'
import type { Direction } from '../schedule/fault.js'

/** Partitions two groups. The blocked direction is relative to the first group. */
function between(
  isInside: (party: Party) => boolean,
  isOutside: (party: Party) => boolean,
  way: Direction,
): Partition {
  return (sender, receiver) => {
    const isOutbound = isInside(sender) && isOutside(receiver)
    const isInbound = isOutside(sender) && isInside(receiver)
    return (way !== 'deaf' && isOutbound) || (way !== 'mute' && isInbound)
  }
}

/** Isolates one party from all others. */
export const isolate = (name: Party, way: Direction): Partition =>
  between(
    (party) => party === name,
    (party) => party !== name,
    way,
  )

export const partitionPair = (name: Party, other: Party, way: Direction): Partition =>
  between(
    (party) => party === name,
    (party) => party === other,
    way,
  )

/** Partitions `side` from the other servers. Clocks and clients still reach both sides. */
export const partitionSides = (side: readonly Party[], servers: readonly Party[]): Partition =>
  between(
    (party) => side.includes(party),
    (party) => servers.includes(party) && !side.includes(party),
    'both',
  )

export const partitionFrom = (name: Party, others: readonly Party[]): Partition =>
  partitionSides([name], others)

export const partitionFromClients = (name: Party): Partition => partitionPair(name, 'client', 'both')
