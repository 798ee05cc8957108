/** Why two servers cannot share a tree: one is strict and the other is not, or they are of two strict clusters. */
import type { StrictJoin } from '@jwp/protocol/internal'

type Mode = Pick<StrictJoin, 'cluster'> | undefined

export function modeMismatch(ownName: string, own: Mode, name: string, theirs: Mode): string | undefined {
  if ((own === undefined) !== (theirs === undefined)) {
    const [strict, other] = own === undefined ? [name, ownName] : [ownName, name]
    return `${strict} runs with --strict and ${other} does not: the mode must match on all servers`
  }
  const isApart =
    own?.cluster !== undefined && theirs?.cluster !== undefined && own.cluster !== theirs.cluster
  return isApart ? `${ownName} and ${name} belong to different strict clusters` : undefined
}
