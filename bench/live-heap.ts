/**
 * Measures a server's heap after a full garbage collection, through Node's inspector. At any other time the used heap
 * is mostly uncollected garbage.
 */
import { WebSocket } from 'ws'

const withinMs = 20_000
const looks = 8
const lookEveryMs = 500

interface Answer {
  readonly id?: number
  readonly result?: { readonly usedSize?: number }
}

/** @returns bytes; undefined when the process does not answer */
export async function liveHeapBytes(inspectorPort: number): Promise<number | undefined> {
  const origin = `127.0.0.1:${inspectorPort}`
  try {
    const [target] = (await (await fetch(`http://${origin}/json/list`)).json()) as { id: string }[]
    return await collected(`ws://${origin}/${target!.id}`)
  } catch {
    return undefined
  }
}

function collected(address: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(address, { handshakeTimeout: withinMs })
    const timer = setTimeout(() => socket.terminate(), withinMs)
    const ask = (id: number, method: string): void => socket.send(JSON.stringify({ id, method }))
    socket.on('open', () => {
      // Collect repeatedly: the first call may only finish an incremental collection, which misses newer garbage.
      for (let time = 0; time < 3; time++) ask(0, 'HeapProfiler.collectGarbage')
      ask(1, 'Runtime.getHeapUsage')
    })
    let lowest = Infinity
    socket.on('message', (data: Buffer) => {
      const { id = 0, result } = JSON.parse(data.toString()) as Answer
      if (id === 0) return
      lowest = Math.min(lowest, result?.usedSize ?? Infinity)
      // Poll repeatedly, because freed memory counts as used until a background thread has swept it.
      if (id < looks) setTimeout(() => ask(id + 1, 'Runtime.getHeapUsage'), lookEveryMs)
      else {
        resolve(lowest)
        socket.close()
      }
    })
    socket.on('error', reject)
    socket.on('close', () => {
      clearTimeout(timer)
      resolve(undefined)
    })
  })
}
