/** Where the page hears of the tree: server-sent events, over `fetch`, because it may have to show a pass. */
import type { TreeChange } from '@jwp/protocol'
import { errorOf, headers, post } from './http.js'

export interface Listener {
  readonly onChange: (change: TreeChange) => void
  /** Whether the page may do something to servers. */
  readonly onMay: (mayAct: boolean) => void
  /** Why it is told nothing. It does not ask again by itself. */
  readonly onRefused: (why: string) => void
}

const againAfterMs = 1_000

/** Asks until the page is closed, or refused. */
export async function followTree(listener: Listener): Promise<void> {
  for (;;) {
    try {
      const response = await fetch('tree/events', { headers: headers(), cache: 'no-store' })
      if (response.status === 403) return listener.onRefused(await errorOf(response))
      if (response.ok && response.body !== null) await read(response.body, listener)
    } catch {
      // The server has gone, or there is no network: the age of the picture tells.
    }
    await new Promise((resolve) => setTimeout(resolve, againAfterMs))
  }
}

/** @returns why not, for people */
export async function act(does: string, name: string): Promise<string | undefined> {
  try {
    const response = await post('tree/act', { does, name })
    return response.ok ? undefined : await errorOf(response)
  } catch {
    return 'no response'
  }
}

async function read(body: ReadableStream<Uint8Array>, listener: Listener): Promise<void> {
  const reader = body
    .pipeThrough(new TextDecoderStream() as ReadableWritablePair<string, Uint8Array>)
    .getReader()
  let text = ''
  for (;;) {
    const { value, done } = await reader.read()
    if (done) return
    const events = (text + value).split('\n\n')
    text = events.pop() ?? ''
    for (const event of events) {
      const data: unknown = JSON.parse(/(?:^|\n)data: ([^\n]*)/.exec(event)?.[1] ?? 'null')
      if (event.startsWith('event: may')) listener.onMay((data as { act: boolean }).act)
      else if (data !== null) listener.onChange(data as TreeChange)
    }
  }
}
