/**
 * A request to a service that logins depend on. It uses HTTP/1.1, where a timeout closes the connection. `fetch` would
 * keep a silent HTTP/2 session, and send all later requests into it.
 */
import { request as plainRequest, type IncomingMessage } from 'node:http'
import { request as tlsRequest } from 'node:https'
import { readBody } from '../common/read-body.js'

export interface TextRequest {
  readonly accept: string
  /** The body of a POST. Without one, the request is a GET. */
  readonly json?: string
  readonly withinMs: number
  readonly maxBytes: number
}

/** Follows no redirect, which would send a secret to another URL. @throws Error unless the status is 200 */
export async function requestText(
  url: string,
  { accept, json, withinMs, maxBytes }: TextRequest,
): Promise<string> {
  const request = new URL(url).protocol === 'https:' ? tlsRequest : plainRequest
  const signal = AbortSignal.timeout(Math.max(1, Math.round(withinMs)))
  const method = json === undefined ? 'GET' : 'POST'
  // Web application firewalls refuse a request without a user agent.
  const headers = {
    accept,
    'user-agent': 'jwp',
    ...(json !== undefined && { 'content-type': 'application/json' }),
  }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { method, headers, signal }, resolve).on('error', reject).end(json)
    })
    if (response.statusCode === 200) return await readBody(response, maxBytes, 'its response')
    response.destroy()
    const note = response.headers.location === undefined ? '' : ' (a redirect is not followed)'
    throw new Error(`HTTP status ${response.statusCode}${note}`)
  } catch (error) {
    if (signal.aborted) throw new Error(`timed out after ${Math.round(withinMs)} ms`, { cause: error })
    // If every address of a host fails, only the inner errors have a message.
    throw error instanceof AggregateError ? error.errors[0] : error
  }
}
