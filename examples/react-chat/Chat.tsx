'use client'
import { JwpProvider, useConnection, useMessages, useRoom } from '@jwp/client/react'
import { useState } from 'react'

/** Your back end checks its session cookie, and answers with a short-lived JWT. */
async function token(): Promise<string> {
  const response = await fetch('/api/token')
  if (!response.ok) throw new Error(`no token: ${response.status}`)
  return response.text()
}

export function Chat({ server, user, room }: { server: string; user: string; room: string }) {
  return (
    <JwpProvider key={user} servers={server} token={token}>
      <Room topic={`chat/${room}`} />
    </JwpProvider>
  )
}

function Room({ topic }: { topic: string }) {
  const [draft, setDraft] = useState('')
  const [failure, setFailure] = useState<Error>()
  const { status } = useConnection()
  const { messages, hasOlder, loadOlder, hasGap, send, error } = useMessages<{ text: string }>(topic)
  const { members } = useRoom(topic, { typing: draft !== '' })
  const typing = members.filter(({ state, own }) => state?.typing && !own)

  function submit() {
    setDraft('')
    setFailure(undefined)
    send({ text: draft }).catch(setFailure)
  }

  return (
    <main>
      <p role="status">{(error ?? failure)?.message ?? status}</p>
      <p id="here">Here: {[...new Set(members.map(({ user }) => user))].sort().join(', ')}</p>
      {hasGap && <p>Some messages may be missing.</p>}
      {hasOlder && <button onClick={loadOlder}>Older messages</button>}
      <ul>
        {messages.map(({ cursor, user, activity }) => (
          <li key={cursor}>{`${user}: ${String(activity.text)}`}</li>
        ))}
      </ul>
      <p id="typing">{typing.map(({ user }) => `${user} is typing…`).join(' ')}</p>
      <form action={submit}>
        <input
          aria-label="Message"
          required
          value={draft}
          onChange={({ target }) => setDraft(target.value)}
        />
      </form>
    </main>
  )
}
