/**
 * Decides how an etcd member without data may start.
 *
 * A member that has lost its disk has forgotten what it acknowledged. If it starts under its old id, it can elect a
 * member that lacks those writes, and the strict cluster's record is rolled back. etcd prevents that only if a peer that
 * remembers the member happens to answer, and `initial-cluster-state: existing` reuses the old id too. So an empty
 * member keeps its initial id only if every other member answers that it has never run. Otherwise the others, which
 * then have a quorum without it, must give it a new id.
 */

/** An entry of the list that a running member serves on its peer port. */
export interface ListedMember {
  readonly name?: string
  readonly peerURLs: readonly string[]
  /** Set once the member has started. */
  readonly clientURLs?: readonly string[]
}

export type Answer = { readonly name: string } & (
  | { readonly kind: 'silent'; readonly why: string }
  | { readonly kind: 'empty' }
  | { readonly kind: 'running'; readonly members: readonly ListedMember[] }
)

export type Step =
  | { readonly kind: 'found' }
  | { readonly kind: 'replace'; readonly clientUrls: readonly string[] }
  | { readonly kind: 'wait'; readonly why: string }

/** @param answers those of all other members */
export function nextStep(ownPeerUrl: string, answers: readonly Answer[]): Step {
  const silent = answers.flatMap((answer) =>
    answer.kind === 'silent' ? `${answer.name} (${answer.why})` : [],
  )
  if (silent.length > 0) return { kind: 'wait', why: `no answer from ${silent.join(', ')}` }
  const lists = answers.flatMap((answer) => (answer.kind === 'running' ? [answer.members] : []))
  const isOwn = ({ peerURLs }: ListedMember): boolean => peerURLs.includes(ownPeerUrl)
  // A member that was added later has no name until it has started.
  const isUnusedFounder = (member: ListedMember): boolean =>
    isOwn(member) && Boolean(member.name) && (member.clientURLs ?? []).length === 0
  if (lists.every((members) => members.some(isUnusedFounder))) return { kind: 'found' }
  const empty = answers.filter(({ kind }) => kind === 'empty').map(({ name }) => name)
  if (empty.length > 0)
    return { kind: 'wait', why: `${empty.join(', ')} has lost its data too, so etcd has no quorum` }
  const clientUrls = lists.flat().flatMap((member) => (isOwn(member) ? [] : (member.clientURLs ?? [])))
  return { kind: 'replace', clientUrls: [...new Set(clientUrls)] }
}
