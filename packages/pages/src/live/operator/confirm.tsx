/** The form that confirms an action, in a modal dialog: the browser traps and restores the focus. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Result } from './api.js'
import { Problem } from './notices.js'
import { useSubmit } from './use-submit.js'

interface ConfirmProps {
  readonly title: string
  readonly verb: string
  readonly act: (field: (name: string) => string) => Promise<Result<unknown>>
  readonly onClose: () => void
  readonly children: ComponentChildren
}

export function Confirm({ title, verb, act, onClose, children }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current!.showModal(), [])
  const close = (): void => dialog.current?.close()
  const { onSubmit, failure, isBusy } = useSubmit(async (field) => {
    const result = await act(field)
    if (result.failure === undefined) close()
    return result
  })
  return (
    <dialog ref={dialog} aria-labelledby="confirm" onClose={onClose}>
      <form class="card" onSubmit={onSubmit}>
        <h2 id="confirm">{title}</h2>
        {children}
        <Problem failure={failure} />
        <div class="buttons">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class="main" aria-disabled={isBusy}>
            {verb}
          </button>
        </div>
      </form>
    </dialog>
  )
}
