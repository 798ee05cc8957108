/** Shows a login form instead of its children while the tab has no credential, or one that the server refuses. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { hasPass } from '../http.js'
import { logInAsOperator } from '../login.js'
import { listenForRefusals } from './api.js'
import { Problem } from './notices.js'
import { useSubmit } from './use-submit.js'

interface OperatorGateProps {
  readonly onLogin: () => void
  readonly children: ComponentChildren
}

export function OperatorGate({ onLogin, children }: OperatorGateProps) {
  const [isOpen, setOpen] = useState(hasPass)
  const [refusal, setRefusal] = useState<string>()
  useLayoutEffect(() => {
    listenForRefusals((error) => {
      setOpen(false)
      setRefusal(error)
    })
    return () => listenForRefusals(undefined)
  }, [])
  const { onSubmit, failure } = useSubmit(async (field) => {
    const error = await logInAsOperator(field('token').trim())
    if (error !== undefined) return { failure: { status: 403, error } }
    setOpen(true)
    onLogin()
    return {}
  })
  if (isOpen) return <>{children}</>
  return (
    <form class="card token" onSubmit={onSubmit}>
      <h2>This view requires operator access</h2>
      {refusal !== undefined && <p class="soft">The server refused this tab's credential: {refusal}.</p>}
      <p>
        It shows addresses and payloads, and can disconnect clients. Run{' '}
        <code>jwp dashboard --operator --open</code>, or enter the operator token. This tab keeps only a pass,
        never the token.
      </p>
      {!isSecureContext && (
        <p class="notice">
          This page does not use TLS: a token entered here crosses the network unencrypted.
        </p>
      )}
      <label>
        Operator token <input name="token" type="password" autocomplete="off" required />
      </label>
      <Problem failure={failure} />
      <button type="submit" class="main">
        Log in
      </button>
    </form>
  )
}
