/** The options of the client core. */
import type { AckLevel, Endpoint } from '@jwp/protocol'
import type { SavedSession } from './saved-session.js'

export interface ClientOptions {
  /** Seed servers, at least one. The rest are discovered. */
  readonly seeds: readonly Endpoint[]
  /** False: only the seeds are dialled. Default: true. */
  readonly discovers?: boolean
  /** The user name, or empty if the token that the shell adds to each login determines it. */
  readonly username: string
  /** Absent for `anonymous`. */
  readonly secret: string | undefined
  /** The shell asks a function for the token of each login, so a rejected login may succeed later. Default: false. */
  readonly hasTokenFunction?: boolean
  /** The shell gets the client certificate from a function, so a rejected login may succeed later. */
  readonly hasTlsFunction?: boolean
  /** The first login has no timeout, so it outlasts rejected tokens as later logins do. Default: false. */
  readonly waitsForLogin?: boolean
  /** When a message counts as acknowledged; normally `logged`. */
  readonly ackLevel: AckLevel
  /** Track which users are online. */
  readonly presence: boolean
  /** Receive messages without a topic. */
  readonly broadcasts: boolean
  /**
   * The device whose backlog this client reads. If undefined, it reads the backlog shared by the user's unnamed
   * devices.
   */
  readonly device: string | undefined
  /** The flow-control window, in messages. If undefined, the socket is paused instead when the buffer is full. */
  readonly window: number | undefined
  /** An id that distinguishes this client from other processes that use the same session. It never changes. */
  readonly holder: string
  /** The saved session of an earlier connection, which this one continues. */
  readonly resumes?: SavedSession | undefined
  /**
   * Each durable subscription has its own cursor (default: false). The shell numbers its subscriptions, and reports for each
   * what it has handled.
   */
  readonly cursors?: boolean
  /**
   * The client may run on a battery and with throttled timers, as a page does (default: false). It pings rarely while it
   * is idle, and waits longer for the answer. Only a client that has sent a request uses `pingEveryMs`.
   */
  readonly restsWhenIdle?: boolean
  /** The upper bound of the connect timeout for the seeds, if it is above `connectAtMostMs`. */
  readonly seedConnectAtMostMs?: number | undefined
  /** The random seed for backoff jitter. */
  readonly seed: number
  readonly limits: ClientLimits
}

/** Tuning options. The defaults are in `defaultClientLimits`. */
export interface ClientLimits {
  /** Messages in flight; below the server's window of 1,000. Raise it for more throughput on high-latency links. */
  readonly windowSize: number
  /**
   * Messages queued behind the window; beyond it a send fails immediately. Raise it for longer bursts, at a cost in
   * memory.
   */
  readonly maxWaiting: number
  /**
   * Bytes in flight, though always at least one message; below the 4 MiB that a server buffers out of order. Raise it
   * for more throughput on high-latency links.
   */
  readonly windowBytes: number
  /** Bytes queued behind the window; beyond it a send fails immediately. */
  readonly maxWaitingBytes: number
  /** Sent messages kept after they are logged, in case a lagging server requests them again. */
  readonly keptAfterLogged: number
  /**
   * The size limit for logged messages kept for resending. A lower value saves memory, but forces a new session sooner.
   */
  readonly keptBytesAfterLogged: number
  /** Publishers whose last sequence number is kept for deduplication. */
  readonly maxPublishers: number
  /**
   * The client fails over if its oldest message is not logged within this many milliseconds. A lower value causes
   * needless failovers while the tree heals. The wait is extended while the message is still being uploaded, or its
   * acknowledgement may be queued behind a download. Default: 5,000, or 10,000 in a browser.
   */
  readonly ackWaitMs: number
  /**
   * Idle time before the client sends a PING, in milliseconds. Unless this or `silenceLimitMs` is set, an idle browser
   * pings after 24 s and waits 8 s for the answer.
   */
  readonly pingEveryMs: number
  /**
   * The client fails over after this many milliseconds of silence; at least twice `pingEveryMs`. On a high-latency link
   * it is longer: a PING is given four round trips, up to `connectAtMostMs`.
   */
  readonly silenceLimitMs: number
  /**
   * The connect timeout, in milliseconds. It is extended for a server with a high latency. Unless this or
   * `connectAtMostMs` is set, a browser starts at 3 s and goes up to 8 s.
   */
  readonly connectWithinMs: number
  /**
   * The upper bound of the connect timeout, in milliseconds. Raise it for round trips above a second; lower it to skip
   * an unreachable host sooner.
   */
  readonly connectAtMostMs: number
  /**
   * The login timeout, in milliseconds. It exceeds the server's own, so that the server's reason arrives. While other
   * servers are left to try, the timeout starts at `silenceLimitMs` and doubles up to this.
   */
  readonly loginWithinMs: number
  /** The first backoff after all known servers have failed. It doubles up to `backoffMaxMs`, with a jitter of ±50 %. */
  readonly backoffMinMs: number
  readonly backoffMaxMs: number
  /**
   * How often handled messages are confirmed, in log positions. A higher value sends fewer confirmations; a lower one
   * redelivers fewer messages at the user's next login after a crash.
   */
  readonly confirmEvery: number
  /**
   * How often handled messages are confirmed, in milliseconds from the first unconfirmed message. It applies only to
   * named users, since others have no backlog. By default a busy client confirms twice per second.
   */
  readonly confirmEveryMs: number
}

export const defaultClientLimits: ClientLimits = {
  windowSize: 900,
  maxWaiting: 100_000,
  windowBytes: 2_097_152,
  maxWaitingBytes: 67_108_864,
  keptAfterLogged: 1_000,
  keptBytesAfterLogged: 16_777_216,
  maxPublishers: 100_000,
  ackWaitMs: 5_000,
  pingEveryMs: 1_000,
  silenceLimitMs: 3_000,
  connectWithinMs: 1_000,
  connectAtMostMs: 4_000,
  loginWithinMs: 12_000,
  backoffMinMs: 25,
  backoffMaxMs: 2_000,
  confirmEvery: 256,
  confirmEveryMs: 500,
}
