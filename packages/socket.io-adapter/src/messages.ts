/** What the nodes tell each other. Nodes of different releases share it, so it may only be extended. */
import type { Broadcast } from '@jwp/client'
import type { BroadcastFlags } from 'socket.io-adapter'

export type Target = { rooms: string[]; except: string[]; flags?: BroadcastFlags | undefined }
export type Packet = { type: number; data: unknown[]; id?: number }

/** A socket's rooms over time, in log timestamps, so that a replay selects what live delivery would have. */
export interface Membership {
  /** The oldest offset from which the rooms are known. */
  since: number
  joined: [room: string, after: number][]
  left: [room: string, after: number, upTo: number][]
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
  /** The offset that this generation recovered from. */
  offset: number
  /** The holder had applied the log up to this timestamp. */
  position: number
  membership: Membership
  data: unknown
}

export type Command =
  | { kind: 'emit' | 'emit-with-ack'; to: Target; packet: Packet }
  | { kind: 'join' | 'leave'; to: Target; rooms: string[] }
  | { kind: 'disconnect'; to: Target; close: boolean }
  /** `lost` stands for a command that could not be published, and `gap` for those that the log may have lost. */
  | { kind: 'fetch' | 'lost' | 'gap'; to: Target }
  | { kind: 'server-emit'; args: unknown[] }
  | { kind: 'answer' | 'ack'; values: unknown[] }
  | { kind: 'hello' | 'sync' }
  | SavedSession

export type Message = Command & { node: string; request?: string | undefined }

/** A log entry, with the message that it completes. */
export type Entry = { readonly raw: Broadcast; message?: Message | undefined }

/** An acknowledgement callback exists only at its own node, and volatile events may be dropped. */
export const isRecoverable = ({ packet, to }: { packet: Packet; to: Target }): boolean =>
  packet.id === undefined && to.flags?.volatile !== true

/** The client remembers the last argument as its offset. */
export const withOffset = ({ data }: Packet, { raw }: Entry): unknown[] => [...data, String(raw.timestamp)]
