/**
 * What the clients of `npm run bench -- rehearsal` record. A stream is one publisher's numbered messages on one topic,
 * and has a name such as `state/d0007`.
 */

/** What a client has subscribed to, before any stream began. */
export interface Reading {
  /** The names of streams, or kinds of streams such as `state/`. */
  readonly streams: readonly string[]
  /** Each message is due at one member of this group, in any order. */
  readonly group?: string
  /** Readers with the same audience must see one total order. */
  readonly audience?: string
  /** The clients of JWP through which this one reads, if it is none itself. */
  readonly via?: string
  /** The client cannot learn that it has missed messages. */
  readonly isUninformed?: boolean
}

export type Sight =
  | ({ readonly saw: 'subscribed' } & Reading)
  /** `mayRepeat`: it is published at QoS 1. */
  | { readonly saw: 'sent'; readonly stream: string; readonly n: number; readonly mayRepeat?: boolean }
  | { readonly saw: 'acknowledged' | 'received'; readonly stream: string; readonly n: number }
  /** The publisher's library has reported that this message may be lost, and does not resend it. */
  | { readonly saw: 'abandoned'; readonly stream: string; readonly n: number }
  | { readonly saw: 'connected'; readonly isMqtt?: boolean }
  | { readonly saw: 'disconnected' | 'woke' }
  /** The device has ended its connection, with DISCONNECT or without. */
  | { readonly saw: 'slept'; readonly isClean: boolean }
  /** The client was told that it has missed messages. A device records a new session once it has subscribed again. */
  | { readonly saw: 'gap' | 'new-session' }
  /** A device's status: `online N` from its Nth connection, or its will, `offline`. */
  | { readonly saw: 'status'; readonly device: string; readonly text: string }
  /** All retained messages at one server, after the run, by topic. */
  | { readonly saw: 'retained'; readonly values: Readonly<Record<string, string>> }
  /** A call has failed that should work through any fault. */
  | { readonly saw: 'failure'; readonly info: string }

/** All hosts share one clock. */
export type Observation = Sight & { readonly client: string; readonly atMs: number }

export type Recorder = (client: string, sight: Sight) => void

/** A fault as it was injected. */
export interface InjectedFault {
  readonly kind: string
  readonly title: string
  readonly fromMs: number
  readonly toMs: number
  /** The clients that the operator has listed at the struck servers, just before. */
  readonly clients: readonly string[]
}

export type FindingKind =
  | 'lost'
  | 'repeated'
  | 'reordered'
  | 'not in total order'
  | 'gap'
  | 'ended session'
  | 'false will'
  | 'wrong retained value'
  | 'stranded'
  | 'failure'

export interface Finding {
  readonly kind: FindingKind
  readonly text: string
  /** The publisher and the readers that it concerns. */
  readonly clients: readonly string[]
  /** The time in which its cause must lie. */
  readonly fromMs: number
  readonly toMs: number
  readonly circumstances?: readonly Circumstance[]
  /** For a repeat: who got the message first and who got it again, and when. */
  readonly first?: Pick<Observation, 'client' | 'atMs'>
  readonly again?: Pick<Observation, 'client' | 'atMs'>
  /** For a repeat: when an MQTT client that carried the message has connected again meanwhile. */
  readonly reconnectionsMs?: readonly number[]
  /** For a notice of loss: whether any message for its reader was sent in this time. */
  readonly wasDueIn?: (fromMs: number, toMs: number) => boolean
}

export type Circumstance =
  /** A reader of a lost message was told of a loss, or has no way to learn of one. */
  | 'told'
  /** The reader that was told had received nothing for longer than the retention. */
  | 'long absence'
  | 'group'
  /** QoS 1 or a group's job, and a connection that carried the message has ended. */
  | 'resent'
  /** The will follows a DISCONNECT, which no server acknowledges. */
  | 'unconfirmed disconnect'
