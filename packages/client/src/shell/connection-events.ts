/** The events of a connection, and how the core's reports become them. */
import { unixMsOfTimestamp, visibleText, type Endpoint } from '@jwp/protocol'
import type { ClientEvent } from '@jwp/client/core'
import type { Broadcast } from './broadcast.js'
import { afterThisTurn, warn } from './platform.js'

/**
 * The events of a connection, with their listeners' arguments. A `gap`, a `warning` or a `closed` with an error that has
 * no listener goes to the process's warnings, or the browser's console.
 */
export interface ConnectionEvents {
  broadcast: [Broadcast]
  /** Logged in at this server. `resumed` is true after a reconnect. */
  connected: [Endpoint, { resumed: boolean }]
  /** A server was lost or unreachable, with the reason. The client tries the next one. */
  disconnected: [Endpoint | undefined, string]
  /** The client was redirected to this server, which has fewer clients. Nothing is lost, and `connected` follows. */
  redirected: [Endpoint]
  /**
   * This client was offline, or did not read, for longer than the cluster's retention: it has lost `missed` messages,
   * with an `index` from `from` to `to`. Emitted as soon as it is known, so broadcasts with a lower index may still be
   * unread. Directly after `connect`, it reports the expired part of this user's backlog.
   */
  gap: [{ from: number; to: number; missed: number }]
  /**
   * Delivery continues after `index`, although this client had read further, as after a partition. The messages beyond
   * it are not delivered again, but may get new timestamps and cursors. Emitted ahead of buffered messages.
   */
  rewound: [{ index: number }]
  /** A user came online or went offline. `time` is undefined if unknown. Needs `presence: true`. */
  presence: [{ username: string; online: boolean; time: Date | undefined }]
  warning: [string]
  /** The connection has closed, with an error unless the close was requested. */
  closed: [Error | undefined]
}

/** @returns whether the event has a listener */
export type Emit = <Event extends keyof ConnectionEvents>(
  event: Event,
  ...args: ConnectionEvents[Event]
) => boolean

/** Reports an event that has no listener, if it tells of a loss or a failure. */
export function warnOfUnheard(event: keyof ConnectionEvents, [detail]: readonly unknown[]): void {
  if (event === 'warning') warn(detail as string)
  else if (event === 'gap') {
    const { missed } = detail as ConnectionEvents['gap'][0]
    warn(`up to ${missed} messages were lost before this client could read them (a 'gap' event)`)
  } else if (event === 'closed' && detail instanceof Error)
    warn(`the connection has ended: ${detail.message}`)
}

export function emitReport(event: ClientEvent, emit: Emit): void {
  switch (event.event) {
    case 'online':
      emit('connected', event.server, { resumed: event.resumed })
      return
    case 'offline':
      emit('disconnected', event.server, visibleText(event.info))
      return
    case 'gap': {
      const gap = { from: event.from, to: event.to, missed: event.missed }
      // Deferred, because a program that still awaits `connect` has no listener yet.
      afterThisTurn(() => emit('gap', gap))
      return
    }
    case 'rewound':
      emit('rewound', { index: event.index })
      return
    case 'presence': {
      const { username, online, timestamp } = event
      const time = timestamp === undefined ? undefined : new Date(unixMsOfTimestamp(timestamp))
      emit('presence', { username, online, time })
      return
    }
    case 'warning':
      // This warning may come with the first login, before the program can add a listener.
      if (event.code === 'presence-denied') afterThisTurn(() => emit('warning', event.info))
      else emit('warning', visibleText(event.info))
      return
    case 'redirected':
      emit('redirected', event.to)
      return
  }
}
