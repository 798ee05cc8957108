/** Submits a form, one request at a time, and keeps the result. */
import { useState } from 'preact/hooks'
import type { Result } from './api.js'

export interface Submission<Answer> extends Result<Answer> {
  readonly isBusy: boolean
  readonly onSubmit: (event: SubmitEvent) => void
}

/** @param send `field` returns the value of a named control, or '' if the form does not submit one */
export function useSubmit<Answer>(
  send: (field: (name: string) => string) => Promise<Result<Answer>>,
): Submission<Answer> {
  const [result, setResult] = useState<Result<Answer> | 'busy'>({})
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    if (result === 'busy') return
    const data = new FormData(event.target as HTMLFormElement)
    setResult('busy')
    void send((name) => (data.get(name) as string | null) ?? '').then(setResult)
  }
  return result === 'busy' ? { isBusy: true, onSubmit } : { ...result, isBusy: false, onSubmit }
}
