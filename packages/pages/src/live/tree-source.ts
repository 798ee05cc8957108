/**
 * Receives tree updates as server-sent events. It uses `fetch`, because EventSource cannot send an Authorization
 * header.
 */
import type { TreeChange } from '@jwp/protocol'
import { createParser } from 'eventsource-parser'
import { errorOf, headers, post } from './http.js'

export interface Listener {
  /** `isWhole`: the change lists all servers, as the first of a connection does. */
  readonly onChange: (change: TreeChange, isWhole: boolean) => void
  /** Called with whether the page may kill, pause and restart servers. */
  readonly onMay: (mayAct: boolean) => void
  /** Called with the reason if access is refused. There is no automatic retry. */
  readonly onRefused: (why: string) => void
}

const againAfterMs = 1_000
/** A server sends a change every few seconds at least. A proxy would not notice that its host has gone. */
const silenceLimitMs = 10_000

/** Follows the event stream, reconnecting until the page is closed or access is refused. */
export async function followTree(listener: Listener): Promise<void> {
  for (;;) {
    const connection = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const onActivity = (): void => {
      clearTimeout(timer)
      timer = setTimeout(() => connection.abort(), silenceLimitMs)
    }
    try {
      onActivity()
      const { signal } = connection
      const response = await fetch('tree/events', { headers: headers(), cache: 'no-store', signal })
      if (response.status === 403) return listener.onRefused(await errorOf(response))
      if (response.ok && response.body !== null) await read(response.body, listener, onActivity)
    } catch {
      // The server is unreachable. The header shows how stale the data is.
    } finally {
      clearTimeout(timer)
    }
    await new Promise((resolve) => setTimeout(resolve, againAfterMs))
  }
}

/**
 * Performs an action on a server.
 * @returns an error message, or undefined on success
 */
export async function act(does: string, name: string): Promise<string | undefined> {
  try {
    const response = await post('tree/act', { does, name })
    return response.ok ? undefined : await errorOf(response)
  } catch {
    return 'no response'
  }
}

async function read(
  body: ReadableStream<Uint8Array>,
  listener: Listener,
  onActivity: () => void,
): Promise<void> {
  const reader = body
    .pipeThrough(new TextDecoderStream() as ReadableWritablePair<string, Uint8Array>)
    .getReader()
  let isWhole = true
  const parser = createParser({
    onEvent({ event, data }) {
      if (event === 'may') listener.onMay((JSON.parse(data) as { act: boolean }).act)
      else listener.onChange(JSON.parse(data) as TreeChange, isWhole)
      isWhole = event === 'may'
    },
  })
  for (;;) {
    const { value, done } = await reader.read()
    if (done) return
    onActivity()
    parser.feed(value)
  }
}
