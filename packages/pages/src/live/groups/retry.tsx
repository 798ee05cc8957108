/** Runs a group's dead letters again, after a confirmation. */
import { useState } from 'preact/hooks'
import { counted } from '../format.js'
import { change } from '../operator/api.js'
import { Confirm } from '../operator/confirm.js'
import { Text } from '../operator/text.js'

interface RetryProps {
  readonly name: string
  /** Whether the group has ever had a dead letter. The API reports only that total, so none may be left to retry. */
  readonly isPossible: boolean
  readonly onRetry: () => void
}

export function Retry({ name, isPossible, onRetry }: RetryProps) {
  const [isAsking, setAsking] = useState(false)
  const [retried, setRetried] = useState<number>()
  return (
    <div class="fields">
      <button type="button" aria-disabled={!isPossible} onClick={() => setAsking(isPossible)}>
        Retry dead letters…
      </button>
      <p class="done" role="status">
        {retried !== undefined && `${counted(retried, 'dead letter')} queued again.`}
      </p>
      {isAsking && (
        <Confirm
          title="Retry the dead letters?"
          verb="Retry"
          onClose={() => setAsking(false)}
          act={async () => {
            const result = await change<{ count: number }>('groups', { does: 'retry', name })
            setRetried(result.answer?.count)
            onRetry()
            return result
          }}
        >
          <p>
            The members of <Text of={name} /> get each dead letter that has not been retried yet as a job
            again. Retried letters stay in the list.
          </p>
        </Confirm>
      )}
    </div>
  )
}
