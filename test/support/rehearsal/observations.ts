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
  readonly hasWill?: boolean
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
      /** Its publisher gets no answer and assumes success, so its acknowledgement proves no commit. */
      readonly isAssumed?: boolean
    }
  | { readonly saw: 'acknowledged'; readonly stream: string; readonly n: number }
  /** Only the library reveals the `timestamp` that the message has in the log. */
  | { readonly saw: 'received'; readonly stream: string; readonly n: number; readonly timestamp?: number }
  /** The publisher's library has reported that this message may be lost, and does not resend it. */
  | { readonly saw: 'abandoned'; readonly stream: string; readonly n: number }
  | ({ readonly saw: 'connected' } & Route)
  /** The client's own process was too busy to notice the end for up to `lagMs`. */
  | { readonly saw: 'disconnected'; readonly lagMs?: number }
  | { readonly saw: 'woke' }
  /** The device has ended its connection, with DISCONNECT or without. */
  | { readonly saw: 'slept'; readonly isClean: boolean }
  /** The client was told that it has missed messages. A device records a new session once it has subscribed again. */
  | { readonly saw: 'gap' | 'new-session' }
  /** A device's status, `online ATTEMPT`, or its will, `offline ATTEMPT`, with the message's timestamp. */
  | { readonly saw: 'status'; readonly device: string; readonly text: string; readonly publishedMs: number }
  /** The dashboard now shows this value for a topic. A retained one is the answer to its new subscription. */
  | { readonly saw: 'shown'; readonly topic: string; readonly text: string; readonly isRetained?: boolean }
  /** The pages of a stream's history at one server, after the run, oldest first. */
  | {
      readonly saw: 'history'
      readonly stream: string
      readonly numbers: readonly number[]
      readonly hasGap: boolean
    }
  /** The users who are online according to one server, after the run. */
  | { readonly saw: 'online'; readonly users: readonly string[] }
  /** A member of the room now sees these members. */
  | { readonly saw: 'room'; readonly users: readonly string[] }
  /** A read of the retained counter, which began at `beganMs`, has returned. */
  | { readonly saw: 'read'; readonly count: number; readonly beganMs: number }
  /** A compare-and-set has raised the counter to this value. */
  | { readonly saw: 'incremented'; readonly count: number }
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

export type Seen<Saw extends Sight['saw']> = Observation & { readonly saw: Saw }

export type Recorder = (client: string, sight: Sight) => void

/** A fault as it was injected. */
export interface InjectedFault {
  readonly kind: string
  readonly title: string
  readonly fromMs: number
  /** When the repair was complete, which includes the wait for a restarted server to be healthy. */
  readonly toMs: number
  /** When the repair began, if the fault has a planned duration. No server can influence this time. */
  readonly repairMs?: number
  /** A server's host, a balancer, `all servers` or `no server`. */
  readonly strikes: string
  /** The struck host does not answer the balancers, so its clients notice the end of their connections late. */
  readonly isSilent: boolean
  /** The clients that the operator has listed at the struck host, just before. */
  readonly clients: readonly string[]
}
