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
  /** The client of JWP through which this one reads, if it is none itself. */
  readonly via?: string
  /** The client cannot learn that it has missed messages. */
  readonly isUninformed?: boolean
}

export type Balancer = 'haproxy' | 'nginx'

/** What a client knows about a new connection. */
export interface Route {
  readonly isMqtt?: boolean
  /** HAProxy by default. */
  readonly balancer?: Balancer
  /** The host that the server's certificate names, if the client's library reveals that. */
  readonly server?: string
  /** The number in its will and its status. It also counts the attempts that got no CONNACK. */
  readonly attempt?: number
}

export type Sight =
  | ({ readonly saw: 'subscribed' } & Reading)
  | {
      readonly saw: 'sent'
      readonly stream: string
      readonly n: number
      /** It is published at QoS 1. */
      readonly mayRepeat?: boolean
      /** The operator keeps banning its publisher and purging its topic, so it need not arrive. */
      readonly isUnwanted?: boolean
    }
  | { readonly saw: 'acknowledged' | 'received'; readonly stream: string; readonly n: number }
  /** The publisher's library has reported that this message may be lost, and does not resend it. */
  | { readonly saw: 'abandoned'; readonly stream: string; readonly n: number }
  | ({ readonly saw: 'connected' } & Route)
  | { readonly saw: 'disconnected' | 'woke' }
  /** The device has ended its connection, with DISCONNECT or without. */
  | { readonly saw: 'slept'; readonly isClean: boolean }
  /** The client was told that it has missed messages. A device records a new session once it has subscribed again. */
  | { readonly saw: 'gap' | 'new-session' }
  /** A device's status, `online ATTEMPT`, or its will, `offline ATTEMPT`, with the message's timestamp. */
  | { readonly saw: 'status'; readonly device: string; readonly text: string; readonly publishedMs: number }
  /** The dashboard now shows this value for a topic. */
  | { readonly saw: 'shown'; readonly topic: string; readonly text: string }
  /** All retained messages at one server, after the run, by topic. */
  | { readonly saw: 'retained'; readonly values: Readonly<Record<string, string>> }
  /** The operator's ban has succeeded, or is about to be lifted. */
  | { readonly saw: 'banned' | 'unbanning' }
  /** The operator's purge, which began at `beganMs`, has succeeded. */
  | { readonly saw: 'purged'; readonly beganMs: number }
  /** An unwanted message has arrived live, or was read from a server's retained messages or history. */
  | { readonly saw: 'unwanted'; readonly stream: string; readonly n: number; readonly isStored: boolean }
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
  /** A server's host, a balancer, `all servers` or `no server`. */
  readonly strikes: string
  /** The struck host does not answer the balancers, so its clients notice the end of their connections late. */
  readonly isSilent: boolean
  /** The clients that the operator has listed at the struck host, just before. */
  readonly clients: readonly string[]
}
