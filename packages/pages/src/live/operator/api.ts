/** Calls the operator API. A call never rejects. */
import type { ClientSummary, ClusterAnswer } from '@jwp/protocol/internal'
import { headers } from '../http.js'

export interface Failure extends Partial<ClusterAnswer> {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number
  readonly error: string
  /** The clients that an ambiguous id may mean. */
  readonly candidates?: readonly ClientSummary[]
}

export interface Result<Answer> {
  readonly answer?: Answer | undefined
  readonly failure?: Failure | undefined
}

/** Request timeout. It exceeds the time that a server waits for a commit or for other servers. */
const timeoutMs = 30_000

let onRefused: ((error: string) => void) | undefined

/** Sets the one listener for status 403. */
export function listenForRefusals(listener: typeof onRefused): void {
  onRefused = listener
}

export const get = <Answer>(url: string, signal?: AbortSignal): Promise<Result<Answer>> =>
  call(url, { signal: signal ?? null }, 'the server did not answer')

/** An action, which the audit log attributes to the live page. */
export const change = <Answer>(path: string, body: object): Promise<Result<Answer>> =>
  call(
    path,
    { method: 'POST', body: JSON.stringify({ ...body, by: 'live page' }) },
    'the server did not answer: the action may still take effect',
  )

async function call<Answer>(url: string, init: RequestInit, noResponse: string): Promise<Result<Answer>> {
  const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(init.signal ? [init.signal] : [])])
  try {
    const response = await fetch(url, { ...init, signal, headers: headers(), cache: 'no-store' })
    if (response.ok) return { answer: (await response.json()) as Answer }
    const { status } = response
    // A proxy's error page is not JSON.
    const body = (await response.json().catch(() => ({}))) as Partial<Failure>
    const failure = { error: `HTTP status ${status}`, ...body, status }
    if (status === 403) onRefused?.(failure.error)
    return { failure }
  } catch {
    return { failure: { status: 0, error: noResponse } }
  }
}
