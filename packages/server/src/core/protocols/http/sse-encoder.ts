/**
 * The wire format of server-sent events. An event id holds all that a server needs to resume the stream, since a
 * reconnecting EventSource sends only its URL and the last id.
 *
 *     42 3.alpha#x1        everything up to log index 42 of that epoch was sent
 *     42.17.9 3.alpha#x1   the same, but of the history only up to index 17, and of the retained messages up to index 9
 */
import {
  asEpoch,
  firstMemberAt,
  openLine,
  placesAfter,
  type Epoch,
  type LogIndex,
  type ServerCommand,
} from '@jwp/protocol'
import { encodeOnce, type MessageBatch } from '../../broker/common/stream-event.js'
import { openingWith } from '../retain-mark.js'

export interface LogPosition {
  readonly epoch: Epoch
  readonly index: LogIndex
}

export interface EventCursor extends LogPosition {
  /** Present while history or retained messages are still to come. */
  readonly pending?: { readonly replayedUpTo: LogIndex; readonly retainedUpTo: LogIndex } | undefined
}

/** Stands for the epoch of an empty log. */
export const noEpoch = asEpoch('-')

/**
 * Characters to escape in an event id. The id includes an epoch, which includes a server's name, and released servers
 * accept line breaks in names.
 */
const unsafe = /[\p{Cc}\p{Zl}\p{Zp}]/gu
const escaped = /\\u([\da-f]{4})/g

function idField({ epoch, index, pending }: EventCursor): string {
  const progress = pending === undefined ? '' : `.${pending.replayedUpTo}.${pending.retainedUpTo}`
  const safe = epoch.replace(unsafe, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return `id: ${index}${progress} ${safe}\n`
}

/** How long an EventSource waits before it reconnects; browsers default to 3 s. */
const retryField = 'retry: 500\n'

export const sse = {
  heartbeat: ':\n\n',
  open: (at: EventCursor): string => `:\n\n${retryField}${idField(at)}\n`,
  /** An id without data moves the subscriber's position, and is no event. */
  position: (at: EventCursor): string => `${idField(at)}\n`,
  live: (json: string, at: EventCursor): string => `${idField(at)}data: ${json}\n\n`,
  past: (json: string, at: EventCursor): string => `data: ${json}\n\n${idField(at)}\n`,
  gap: (gap: ServerCommand, at: EventCursor): string => `event: gap\n${sse.past(JSON.stringify(gap), at)}`,
  incomplete: (why: object, at: EventCursor): string =>
    `event: incomplete\n${sse.past(JSON.stringify(why), at)}`,
  retryLater: (why: string): string => `: ${why.replace(/[\r\n]+/g, ' ').trim()}\n${retryField}\n`,
}

/** The position and the `data` field of each message. */
export const sseMessages = encodeOnce(({ run, first, past }: MessageBatch, platform) => {
  const { epoch, publisher, firstN } = run
  const positionOf = placesAfter(run, past)
  const [opening, from] = run.retain === undefined ? ['', 0] : [openingWith(run.retain), firstMemberAt]
  return Array.from({ length: run.count }, (_, k) => ({
    position: {
      epoch,
      index: first + k,
      publisher,
      n: firstN + k,
      ...((past === 'replayed' || past === 'retained') && { past }),
    },
    json: opening + platform.decodeUtf8(openLine(run, k)).slice(from) + positionOf(k, first + k).trimEnd(),
  }))
})

/** Returns undefined if the id is not in the format that servers write. */
export function parseEventId(id: string): EventCursor | undefined {
  const [, index, replayed, retained, name] = /^(\d{1,15})(?:\.(\d{1,15})\.(\d{1,15}))? (.+)$/.exec(id) ?? []
  if (name === undefined) return undefined
  const epoch = asEpoch(name.replace(escaped, (_, code: string) => String.fromCharCode(parseInt(code, 16))))
  const pending =
    replayed === undefined ? undefined : { replayedUpTo: Number(replayed), retainedUpTo: Number(retained) }
  return { epoch, index: Number(index), pending }
}
