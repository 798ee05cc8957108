/** Messages as JSON text with binary attachments, in parts that fit JWP's line limit. */
import type { Broadcast } from '@jwp/client'
import type { Message } from './messages.js'

type Part = { text: string; part: number; parts: number }
type Attachment = [path: string[], base64: string]
type Tree = Record<string, unknown>

/** A character takes at most three bytes on the wire, and a line has 1 MiB. */
const partLength = 300_000
const maxLength = 16 * 1_024 * 1_024
const abandonedAfterMs = 3_600_000

/** @throws if the message is too large, or not serialisable */
export function encode(message: Message): Part[] {
  const attachments: Attachment[] = []
  const text = JSON.stringify([detach(message, [], attachments), attachments])
  if (text.length > maxLength) throw new RangeError(`its JSON exceeds ${maxLength} characters`)
  const parts = Math.ceil(text.length / partLength)
  if (parts === 1) return [{ text, part: 1, parts }]
  const slice = (k: number): string => text.slice(k * partLength, (k + 1) * partLength)
  return Array.from({ length: parts }, (_, k) => ({ text: slice(k), part: k + 1, parts }))
}

/** Attachments are located by path, since a payload could imitate a placeholder. Copies only what it changes. */
function detach(value: unknown, path: string[], attachments: Attachment[]): unknown {
  if (typeof value !== 'object' || value === null) return value
  const view = value instanceof ArrayBuffer ? new Uint8Array(value) : value
  if (ArrayBuffer.isView(view)) {
    attachments.push([
      [...path],
      Buffer.from(view.buffer, view.byteOffset, view.byteLength).toString('base64'),
    ])
    return null
  }
  const { toJSON } = value as Tree
  const tree = (typeof toJSON === 'function' ? toJSON.call(value) : value) as Tree | null
  if (typeof tree !== 'object' || tree === null) return tree
  let copy: Tree | undefined
  for (const key of Object.keys(tree)) {
    path.push(key)
    const item = detach(tree[key], path, attachments)
    path.pop()
    if (item !== tree[key]) (copy ??= (Array.isArray(tree) ? tree.slice() : { ...tree }) as Tree)[key] = item
  }
  return copy ?? value
}

export class Decoder {
  /** By publisher: the parts of different publishers interleave. */
  readonly #started = new Map<string, { texts: string[]; atMs: number }>()

  /** @returns the message at its last part, or null if earlier parts are missing */
  take({ activity, publisher, time }: Broadcast): Message | null | undefined {
    const { text, part, parts } = activity as Part
    if (typeof text !== 'string') throw new TypeError('it was not published by an adapter')
    if (parts === 1) return decode(text)
    for (const [other, { atMs }] of this.#started)
      if (atMs < time.getTime() - abandonedAfterMs) this.#started.delete(other)
    if (part === 1) this.#started.set(publisher, { texts: [], atMs: time.getTime() })
    const { texts = [] } = this.#started.get(publisher) ?? {}
    texts.push(text)
    if (part < parts) return undefined
    this.#started.delete(publisher)
    return texts.length === parts ? decode(texts.join('')) : null
  }
}

function decode(text: string): Message {
  const [message, attachments] = JSON.parse(text) as [Message, Attachment[]]
  for (const [path, base64] of attachments)
    path.reduce(
      (tree, key, depth) => {
        if (!Object.hasOwn(tree, key)) throw new TypeError('an attachment has no place')
        if (depth === path.length - 1) tree[key] = Buffer.from(base64, 'base64')
        return tree[key] as Tree
      },
      message as unknown as Tree,
    )
  return message
}
