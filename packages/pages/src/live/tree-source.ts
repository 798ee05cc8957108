/** Where the page hears of the tree: server-sent events, over `fetch`, because it may have to show a pass. */
import type { TreeChange } from '@jwp/protocol'

export interface Listener {
  readonly onChange: (change: TreeChange) => void
  /** Whether the page may do something to servers. */
  readonly onMay: (mayAct: boolean) => void
  /** Why it is told nothing. It does not ask again by itself. */
  readonly onRefused: (why: string) => void
}

const againAfterMs = 1_000
const passKey = 'jwp-pass'

/** Asks until the page is closed, or refused. */
export async function followTree(listener: Listener): Promise<void> {
  await tradeCode()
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

export function keepPass(pass: string): void {
  sessionStorage.setItem(passKey, pass)
}

/** What `jwp` prints has a code behind the `#`, which is good once: it must not stay in the address. */
async function tradeCode(): Promise<void> {
  const code = /^#code=([\w-]+)$/.exec(location.hash)?.[1]
  if (code === undefined) return
  history.replaceState(null, '', location.pathname)
  const response = await post('tree/pass', { code }).catch(() => undefined)
  if (response?.ok === true) keepPass(((await response.json()) as { pass: string }).pass)
}

const post = (path: string, value: object): Promise<Response> =>
  fetch(path, { method: 'POST', headers: headers(), body: JSON.stringify(value) })

function headers(): Record<string, string> {
  const pass = sessionStorage.getItem(passKey)
  return pass === null ? {} : { authorization: `Bearer ${pass}` }
}

async function errorOf(response: Response): Promise<string> {
  const { error } = (await response.json().catch(() => ({}))) as { error?: string }
  return error ?? `HTTP status ${response.status}`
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
