/** The events of a connection, and how the core's reports become them. */
import { unixMsOfTimestamp, visibleText, type Endpoint } from '@jwp/protocol'
import type { ClientEvent } from '@jwp/client/core'
import type { Broadcast } from './broadcast.js'
import { afterThisTurn } from './platform.js'

/** What a connection emits, with what listeners get. */
export interface ConnectionEvents {
  broadcast: [Broadcast]
  /** Online at this server; `resumed`: after a change of servers. */
  connected: [Endpoint, { resumed: boolean }]
  /** Lost a server, or could not reach one. The next one is being tried. */
  disconnected: [Endpoint | undefined, string]
  /**
   * The server has sent this client on to that one, which has fewer clients: nothing is lost, and `connected` follows.
   */
  redirected: [Endpoint]
  /**
   * This client was away, or did not read, for longer than the network keeps messages: `missed` activities, with an
   * `index` from `from` to `to`, are lost for it. Emitted as soon as it is known: broadcasts with a lower index may
   * still wait to be read. Right after `connect`: so much of this user's backlog is no longer kept.
   */
  gap: [{ from: number; to: number; missed: number }]
  /** A user has come or gone; `time` undefined: the time is unknown. Needs `presence: true`. */
  presence: [{ username: string; online: boolean; time: Date | undefined }]
  warning: [string]
  /** The end. With an error if it was not asked for. */
  closed: [Error | undefined]
}

/** @returns whether the event has a listener */
export type Emit = <Event extends keyof ConnectionEvents>(
  event: Event,
  ...args: ConnectionEvents[Event]
) => boolean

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
      // A program that still awaits the connection cannot listen yet.
      afterThisTurn(() => emit('gap', gap))
      return
    }
    case 'presence': {
      const { username, online, timestamp } = event
      const time = timestamp === undefined ? undefined : new Date(unixMsOfTimestamp(timestamp))
      emit('presence', { username, online, time })
      return
    }
    case 'warning':
      // This one may come with the first login, before the program can listen.
      if (event.code === 'presence-denied') afterThisTurn(() => emit('warning', event.info))
      else emit('warning', visibleText(event.info))
      return
    case 'redirected':
      emit('redirected', event.to)
      return
  }
}
