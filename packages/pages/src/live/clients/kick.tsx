/** Disconnects a client, after a confirmation. */
import { maxOperatorWordsLength } from '@jwp/protocol'
import type { ClientSummary } from '@jwp/protocol/internal'
import { useState } from 'preact/hooks'
import { timeOf } from '../format.js'
import { change } from '../operator/api.js'
import { Confirm } from '../operator/confirm.js'
import { Text } from '../operator/text.js'

interface KickProps {
  readonly client: ClientSummary | undefined
  readonly onKick: () => void
}

export function Kick({ client, onKick }: KickProps) {
  // The target is captured when the dialog opens, so that a refresh cannot change which connection is kicked.
  const [target, setTarget] = useState<ClientSummary>()
  const [kickedMs, setKickedMs] = useState<number>()
  if (client === undefined && target === undefined && kickedMs === undefined) return null
  const isConnected = client?.connection !== undefined
  return (
    <div class="fields">
      <button type="button" aria-disabled={!isConnected} onClick={() => isConnected && setTarget(client)}>
        Kick…
      </button>
      <p class="done" role="status">
        {kickedMs !== undefined && `Kicked at ${timeOf(kickedMs)}.`}
      </p>
      {target && (
        <Confirm
          title="Kick this client?"
          verb="Kick"
          onClose={() => setTarget(undefined)}
          act={async (field) => {
            const result = await change('clients/kick', { id: target.connection, why: field('why') })
            if (result.failure === undefined) setKickedMs(Date.now())
            onKick()
            return result
          }}
        >
          <p>
            This closes the connection of <Text of={target.id} />. The client may connect again.
          </p>
          <label class="stack">
            Reason (optional) <input name="why" maxLength={maxOperatorWordsLength} autocomplete="off" />
          </label>
        </Confirm>
      )}
    </div>
  )
}
