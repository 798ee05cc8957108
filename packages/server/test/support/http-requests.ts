/** POST /publish and GET /events, as a test makes them. */
import { request } from 'node:http'
import type { ExecutionContext } from 'ava'
import type { Line } from './server-under-test.js'

export interface Answer {
  readonly code: number
  readonly text: string
}

export const json = { 'content-type': 'application/json' }

export async function publish(
  { port }: { port: number },
  body: string,
  headers: Readonly<Record<string, string>> = json,
  query = '',
): Promise<Answer> {
  const answer = await fetch(`http://localhost:${port}/publish${query}`, { method: 'POST', body, headers })
  return { code: answer.status, text: await answer.text() }
}

export const basic = (username: string, secret: string): Record<string, string> => ({
  ...json,
  authorization: `Basic ${Buffer.from(`${username}:${secret}`).toString('base64')}`,
})

export interface Event {
  readonly id: string
  readonly line: Line
}

/** Reads events until the test ends. */
export function listen(
  t: ExecutionContext,
  { port }: { port: number },
  headers: Record<string, string> = {},
  query = '',
) {
  const events: Event[] = []
  const blocks: string[] = []
  const listener = { events, blocks, code: 0, text: '', isOver: false, stop: () => sent.destroy() }
  const path = `/events${query}`
  const sent = request({ host: 'localhost', port, path, headers, agent: false }, (response) => {
    listener.code = response.statusCode!
    response.on('end', () => (listener.isOver = true))
    response.on('data', (chunk: Buffer) => {
      listener.text += chunk.toString()
      const parts = listener.text.split('\n\n')
      listener.text = parts.pop()!
      blocks.push(...parts)
      for (const part of parts) {
        const found = /^id: (.+)\ndata: (.+)$/.exec(part)
        if (found !== null) events.push({ id: found[1]!, line: JSON.parse(found[2]!) as Line })
      }
    })
  })
  sent.on('error', () => undefined)
  sent.end()
  t.teardown(listener.stop)
  return listener
}
