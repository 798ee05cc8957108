/** Operator HTTP requests to a test server. */
import { request } from 'node:http'
import type { RunningServer } from '@jwp/server'
import type { Line } from './server-under-test.js'

export interface OperatorAnswer {
  readonly code: number
  readonly body: Line
}

/**
 * @param body undefined for GET; a string is sent verbatim, anything else as JSON
 * @param token empty to send no Authorization header
 */
export function askServer(
  server: RunningServer,
  path: string,
  token: string,
  body?: unknown,
): Promise<OperatorAnswer> {
  return new Promise((resolve, reject) => {
    const headers = token === '' ? {} : { authorization: `Bearer ${token}` }
    const method = body === undefined ? 'GET' : 'POST'
    const sent = request({ host: '127.0.0.1', port: server.port, path, method, headers }, (response) => {
      let text = ''
      response.on('data', (part: Buffer) => (text += part.toString()))
      response.on('end', () => {
        resolve({ code: response.statusCode!, body: JSON.parse(text) as Line })
      })
    })
    sent.on('error', reject)
    sent.end(body === undefined ? undefined : typeof body === 'string' ? body : JSON.stringify(body))
  })
}
