/** Messages as JSON text with binary attachments, in parts that fit JWP's line limit. */
import { types } from 'node:util'
import type { Broadcast } from '@jwp/client'
import type { Message } from './messages.js'

export type Part = { text: string; part: number; parts: number }
type Attachment = [path: string[], base64: string]
/** Values that JSON has flattened, innermost first. */
type Flattened = [path: string[], type: 'Date' | 'Map' | 'Set']
type Found = { attachments: Attachment[]; flattened: Flattened[]; kind: Message['kind'] }
type Tree = Record<string, unknown>

/** A character takes at most three bytes on the wire, and a line has 1 MiB. */
const partLength = 300_000
const maxLength = 16 * 1_024 * 1_024
/** Less than the stack allows, so that a circular value gets an error that names it. */
const maxDepth = 2_000
const abandonedAfterMs = 3_600_000
const keepsDates = new Set<Message['kind']>(['ack', 'emit', 'emit-with-ack', 'session'])

/** @throws if the message is too large, or not serialisable */
export function encode(message: Message): Part[] {
  const text = textOf(message, message.kind)
  if (text.length > maxLength) throw new RangeError(`its JSON exceeds ${maxLength} characters`)
  const parts = Math.ceil(text.length / partLength)
  if (parts === 1) return [{ text, part: 1, parts }]
  const slice = (k: number): string => text.slice(k * partLength, (k + 1) * partLength)
  return Array.from({ length: parts }, (_, k) => ({ text: slice(k), part: k + 1, parts }))
}

export function textOf(value: unknown, kind: Message['kind']): string {
  const found: Found = { attachments: [], flattened: [], kind }
  const tree = detach(value, [], found)
  return JSON.stringify([tree, found.attachments, ...found.flattened])
}

/** Attachments are located by path, since a payload could imitate a placeholder. Copies only what it changes. */
function detach(value: unknown, path: string[], found: Found): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (path.length > maxDepth)
    throw new TypeError(`it is circular or nested too deeply, at ${path.slice(0, 6).join('.')}`)
  const view = types.isArrayBuffer(value) ? new Uint8Array(value) : value
  if (ArrayBuffer.isView(view)) {
    found.attachments.push([
      [...path],
      Buffer.from(view.buffer, view.byteOffset, view.byteLength).toString('base64'),
    ])
    return null
  }
  // Preserve Maps and Sets in sessions, since the in-memory adapter recovers `socket.data` unchanged. Preserve Dates
  // too, which a custom Socket.IO parser may support.
  if (found.kind === 'session' && (types.isMap(value) || types.isSet(value))) {
    const items = detach([...(value as Iterable<unknown>)], path, found)
    found.flattened.push([[...path], types.isMap(value) ? 'Map' : 'Set'])
    return items
  }
  const { toJSON } = value as Tree
  if (toJSON !== undefined && types.isDate(value) && keepsDates.has(found.kind))
    found.flattened.push([[...path], 'Date'])
  const tree = (typeof toJSON === 'function' ? toJSON.call(value) : value) as Tree | null
  if (typeof tree !== 'object' || tree === null) return tree
  let copy: Tree | undefined
  for (const key of Object.keys(tree)) {
    path.push(key)
    const item = detach(tree[key], path, found)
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
  const [message, attachments, ...flattened] = JSON.parse(text) as [Tree, Attachment[], ...Flattened[]]
  for (const [path, base64] of attachments) replace(message, path, () => Buffer.from(base64, 'base64'))
  for (const [path, type] of flattened)
    replace(message, path, (flat) => {
      if (type === 'Date') return new Date(String(flat))
      return type === 'Set' ? new Set(flat as unknown[]) : new Map(flat as [unknown, unknown][])
    })
  return message as Message
}

function replace(root: Tree, path: string[], valueFor: (old: unknown) => unknown): void {
  path.reduce((tree, key, depth) => {
    if (!Object.hasOwn(tree, key)) throw new TypeError('an attachment has no place')
    if (depth === path.length - 1) tree[key] = valueFor(tree[key])
    return tree[key] as Tree
  }, root)
}
