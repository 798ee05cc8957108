/** Keeps each server's recent events and messages, and formats them on demand as in transcripts. */
import { serverNameOf, type LinkId, type ServerId, type ServerMessage } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { describeEvent } from '../trace/describe-event.js'
import { describeMessage } from '../trace/describe-message.js'

export interface StoryLine {
  readonly atMs: number
  readonly who: string
  readonly text: string
}

interface LazyLine {
  readonly atMs: number
  readonly words: () => string | undefined
}

/** The number of lines kept per server. */
const keptLines = 40
/** Frequent message types, which are left out because they would displace all others. */
const usual = new Set<ServerMessage['type']>([
  'HEARTBEAT',
  'LOG',
  'UP',
  'ACK',
  'HELD',
  'REPORT',
  'SOME',
  'EVERYWHERE',
  'LOADS',
])
const nameOf = (id: string): string => serverNameOf(id as ServerId)

export class Story implements Observer {
  readonly #nowMs: () => number
  readonly #byHost = new Map<string, LazyLine[]>()
  /** The topology changes of all servers that have not been displayed yet. */
  readonly #news: StoryLine[] = []

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  get hasNews(): boolean {
    return this.#news.length > 0
  }

  /** Returns the events since the last call. */
  takeNews(): StoryLine[] {
    return this.#news.splice(0)
  }

  /** The last lines about this server, oldest first. */
  of(host: string): StoryLine[] {
    return (this.#byHost.get(host) ?? []).flatMap(({ atMs, words }) => {
      const text = words()
      return text === undefined ? [] : [{ atMs, who: host, text }]
    })
  }

  /** Records a fault from a seed's schedule. */
  faultStruck(text: string): void {
    this.#news.push({ atMs: this.#nowMs(), who: '', text })
  }

  serverStarted({ host }: ServerProcess): void {
    this.#event(host, 'starts')
  }

  serverEnded({ host, endInfo }: ServerProcess): void {
    this.#event(host, endInfo)
  }

  serverThrew({ host }: ServerProcess, error: unknown): void {
    this.#event(host, `threw ${String(error)}`)
  }

  serverReports({ host }: ServerProcess, event: ServerEvent): void {
    if (event.event !== 'users-gone') this.#event(host, describeEvent(event, nameOf))
  }

  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void {
    if (usual.has(message.type)) return
    const peer = server.peerOf(link)
    this.#record(server.host, () => withPeer('to', peer, describeMessage(message, nameOf)))
    this.#record(peer, () => withPeer('from', server.host, describeMessage(message, nameOf)))
  }

  #event(who: string, text: string): void {
    this.#news.push({ atMs: this.#nowMs(), who, text })
    this.#record(who, () => text)
  }

  #record(host: string, words: () => string | undefined): void {
    const told = this.#byHost.get(host) ?? []
    this.#byHost.set(host, told)
    told.push({ atMs: this.#nowMs(), words })
    if (told.length > keptLines) told.shift()
  }
}

const withPeer = (way: string, peer: string, text: string | undefined): string | undefined =>
  text === undefined ? undefined : `${way} ${peer}: “${text}”`
