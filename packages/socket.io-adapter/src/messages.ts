/** What the nodes tell each other. Nodes of different releases share it, and read it from the history. */
import { createHash } from 'node:crypto'
import type { Broadcast } from '@jwp/client'
import type { BroadcastFlags } from 'socket.io-adapter'

export type Target = { rooms: string[]; except: string[]; flags?: BroadcastFlags | undefined }
export type Packet = { type: number; data: unknown[]; id?: number }
export const eventPacket = 2

/** A node, and the `seq` of one of its commands. */
export type Sent = [node: string, seq: number]

/**
 * A point in time at a node: the timestamp of its last applied log entry, and its newest command that had not yet
 * returned from the log. Both are needed to order a room change against commands, since a node's own commands select
 * their sockets when called, and those of other nodes on arrival.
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
  /** The JWP topic of the session's namespace. */
  topic: string
  sid: string
  /** Incremented by each recovery, so that late saves by the session's previous node are ignored. */
  generation: number
  /** The timestamp up to which the saving node had applied the log. */
  position: number
  positionSent?: Point[1]
  /** How many times a merge after a partition had replaced the log that the saving node was reading. */
  merges?: number
  /** A hash of what the client had logged in with. */
  login?: string | undefined
  membership: Membership
  data: unknown
}

/** A session's changes since its previous save. */
export interface SessionUpdate extends Pick<
  SavedSession,
  'generation' | 'key' | 'kind' | 'position' | 'positionSent'
> {
  changes: RoomChange[]
  changedData?: [data: unknown] | undefined
}

/** Asks the node that holds a session to disconnect the socket and save the session, so that it can be recovered. */
export type Handover = { sid: string; offset: number; login: string }

export type Command =
  | { kind: 'emit' | 'emit-with-ack'; to: Target; packet: Packet }
  | { kind: 'join' | 'leave'; to: Target; rooms: string[] }
  | { kind: 'disconnect'; to: Target; close: boolean }
  | { kind: 'fetch'; to: Target; roomsOnly?: true; handover?: Handover }
  /**
   * Notices that the target sockets have missed commands. `lost`: a command could not be published. `gap`: the log may
   * have lost some.
   */
  | { kind: 'lost' | 'gap'; to: Target; reconnect?: boolean }
  | { kind: 'merged'; merges: number }
  | { kind: 'server-emit'; args: unknown[] }
  | { kind: 'answer' | 'ack'; values: unknown[] }
  | { kind: 'hello' | 'bye' | 'sync' }
  | SavedSession
  | SessionUpdate

export type Message = Command & { node: string; request?: string | undefined; seq?: number | undefined }

/** A log entry and its decoded message. If a message is split over several entries, only the last has `message`. */
export type Entry = { readonly raw: Broadcast; message?: Message | undefined }

/**
 * Whether a recovery replays this event. It does not replay volatile events, or those with an acknowledgement, whose
 * callback exists only at the emitting node.
 */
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
