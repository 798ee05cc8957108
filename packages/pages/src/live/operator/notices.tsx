/** Tells why an answer is missing or incomplete. */
import type { ClusterAnswer } from '@jwp/protocol/internal'
import type { Failure, Result } from './api.js'
import { Text } from './text.js'

export function Problem({ failure }: { readonly failure: Failure | undefined }) {
  if (failure === undefined) return null
  return (
    <p class="notice bad" role="alert">
      Error: <Text of={failure.error} />
    </p>
  )
}

/** @param lacking a plural noun, such as "clients", for the items that are missing if a server did not answer */
export function Notices({
  result: { answer, failure },
  lacking,
}: {
  readonly result: Result<object & Partial<ClusterAnswer>>
  readonly lacking?: string | undefined
}) {
  if (answer === undefined && failure === undefined) return <p class="soft">Loading…</p>
  const unanswered = answer?.unanswered ?? []
  const names = unanswered.map(({ server, reason }) => `${server} (${reason})`).join(', ')
  return (
    <>
      <Problem failure={failure} />
      {lacking !== undefined && unanswered.length > 0 && (
        <p class="notice" role="status">
          No answer from <Text of={names} />. {unanswered.length === 1 ? 'Its' : 'Their'} {lacking} are not
          included.
        </p>
      )}
    </>
  )
}
