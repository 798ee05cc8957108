/** What the nodes tell each other. Nodes of different releases share it, so it may only be extended. */
import { createHash } from 'node:crypto'
import type { Broadcast } from '@jwp/client'
import type { BroadcastFlags } from 'socket.io-adapter'

export type Target = { rooms: string[]; except: string[]; flags?: BroadcastFlags | undefined }
export type Packet = { type: number; data: unknown[]; id?: number }
export const eventPacket = 2

/** A node, and the `seq` of one of its commands. */
export type Sent = [node: string, seq: number]

/**
 * A moment at a node: how far it had applied the log, and its last command if that was still on its way. A node's own
 * commands choose their receivers at the call, and those of other nodes when they arrive.
 */
export type Point = readonly [timestamp: number, sent?: Sent | null | undefined]

export type RoomChange = [kind: 'join' | 'leave', room: string, at: Point]

/** A socket's rooms over time, in log timestamps, so that a replay selects what live delivery would have. */
export interface Membership {
  /** The oldest offset from which the rooms are known. */
  since: number
  sinceSent?: Point[1]
  joined: [room: string, ...after: Point][]
  left: [room: string, after: number, upTo: number, afterSent?: Point[1], upToSent?: Point[1]][]
  /** Messages that were delivered before `since`, although a merge may log them again after it. */
  seen?: [publisher: string, n: number][] | undefined
}

export interface SavedSession {
  kind: 'session'
  state: 'claimed' | 'connected' | 'disconnected' | 'ended'
  /** A hash of the private session id, which is a credential. */
  key: string
  /** The topic of its namespace. */
  topic: string
  sid: string
  /** Each recovery raises it, which outdates whatever the previous holder still saves. */
  generation: number
  /** Only for the first release, which takes over from a running holder if the client's offset exceeds this. */
  offset: number
  /** The holder had applied the log up to this timestamp. */
  position: number
  positionSent?: Point[1]
  /** How many merges had reordered the holder's log. */
  merges?: number
  /** A hash of what the client had logged in with. */
  login?: string | undefined
  membership: Membership
  data: unknown
}

/** What has changed since the previous save. The first release cannot apply it, and takes the session for ended. */
export interface SessionUpdate extends Pick<
  SavedSession,
  'generation' | 'key' | 'kind' | 'position' | 'positionSent'
> {
  state: 'ended'
  changes: RoomChange[]
  changedData?: [data: unknown] | undefined
}

/** Asks the holder of a session to disconnect its socket and save it. */
export type Handover = { sid: string; offset: number; login: string }

export type Command =
  | { kind: 'emit' | 'emit-with-ack'; to: Target; packet: Packet }
  | { kind: 'join' | 'leave'; to: Target; rooms: string[] }
  | { kind: 'disconnect'; to: Target; close: boolean }
  /** The first release ignores the optional fields, and answers with the details of its sockets. */
  | { kind: 'fetch'; to: Target; roomsOnly?: true; handover?: Handover }
  /** `lost` stands for a command that could not be published, and `gap` for those that the log may have lost. */
  | { kind: 'lost' | 'gap'; to: Target; reconnect?: boolean }
  | { kind: 'merged'; merges: number }
  | { kind: 'server-emit'; args: unknown[] }
  | { kind: 'answer' | 'ack'; values: unknown[] }
  | { kind: 'hello' | 'bye' | 'sync' }
  | SavedSession
  | SessionUpdate

export type Message = Command & { node: string; request?: string | undefined; seq?: number | undefined }

/** A log entry, with the message that it completes. */
export type Entry = { readonly raw: Broadcast; message?: Message | undefined }

/** An acknowledgement callback exists only at its own node, and volatile events may be dropped. */
export const isRecoverable = ({ packet, to }: { packet: Packet; to: Target }): boolean =>
  packet.id === undefined && to.flags?.volatile !== true

/** The client remembers the last argument as its offset. */
export const withOffset = ({ data }: Packet, { raw }: Entry): unknown[] => [...data, String(raw.timestamp)]

export const hashOf = (...texts: string[]): string =>
  createHash('sha256').update(JSON.stringify(texts)).digest('hex')

export function topicOf(prefix: string, namespace: string): string {
  const isPlain = /^(\/[\w-]{1,48}){1,4}$/.test(namespace)
  return `${prefix}/events${namespace === '/' ? '' : isPlain ? namespace : `/~${hashOf(namespace)}`}`
}
