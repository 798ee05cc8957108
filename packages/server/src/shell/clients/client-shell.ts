/** Connects client sockets to the core. The same buffer goes to all clients that are up to date. */
import { randomBytes } from 'node:crypto'
import { asClientId, asSessionToken, type ClientId, type SessionToken } from '@jwp/protocol'
import { encodeJsonLines, type ServerEffectOf, type ServerInput } from '@jwp/server/core'
import { addressGroup, type AddressRanges } from '@jwp/transport'
import { BufferWatch } from './buffer-watch.js'
import type { ClientConnection } from './client-connection.js'
import { CloseShare } from './close-share.js'
import { certificateForCore } from '../accounts/client-ca.js'
import { PacedReader, type Pausable } from './paced-reader.js'
import { nodePlatform } from '../common/platform.js'
import type { RefusedClient } from '../logging/refusal-log.js'
import { WriteBuffer } from './write-buffer.js'
import { WriteShare } from './write-share.js'

const tokenBytes = 16
/** Less than this takes about one packet anyway. */
const leastCompressedBytes = 2_048

export class ClientShell {
  readonly #connections = new Map<ClientId, ClientConnection>()
  readonly #readers = new Map<ClientId, PacedReader>()
  readonly #buffer = new WriteBuffer()
  readonly writes = new WriteShare()
  readonly #closes: CloseShare
  readonly buffers: BufferWatch
  #maxRate: number | undefined
  #next = 1
  /** Unused random bytes. One call for many tokens is much cheaper. */
  #random = Buffer.alloc(0)
  /** Traffic counters for `/metrics`. */
  readonly counters = { linesIn: 0, bytesOut: 0, writes: 0 }

  /**
   * @param maxRate messages per second and client; undefined: unlimited
   * @param silenceMs the idle time after which TCP keepalive probes a client
   * @param trusted addresses that many users share, which are exempt from per-address limits
   * @param bufferBytes the limit on the buffers of all sockets together
   */
  constructor(
    private readonly handle: (input: ServerInput) => void,
    maxRate: number | undefined,
    private readonly silenceMs: number,
    private readonly trusted: Pick<AddressRanges, 'has'>,
    bufferBytes = Infinity,
  ) {
    this.buffers = new BufferWatch(this.#connections, bufferBytes, handle)
    this.#closes = new CloseShare(handle)
    this.#maxRate = maxRate
  }

  turnEnded(): void {
    this.writes.turnEnded()
    this.#closes.turnEnded()
  }

  /** Sets the rate limit for clients that connect from now on. */
  limitRate(maxRate: number | undefined): void {
    this.#maxRate = maxRate
  }

  /** Bytes written to sockets that the kernel has not accepted yet. */
  get unsentBytes(): number {
    let bytes = 0
    for (const connection of this.#connections.values()) bytes += connection.unsentBytes
    return bytes
  }

  opened(
    connection: ClientConnection,
    { isVisitor = false, isPinned = false } = {},
    input: Pausable = connection,
  ): ClientId {
    const client = asClientId(this.#next++)
    this.#connections.set(client, connection)
    connection.onRead = () => this.buffers.watch(client)
    this.buffers.watch(client)
    connection.keepAlive(this.silenceMs)
    const reader = new PacedReader(input, this.#maxRate, (isOn) => {
      if (this.#readers.has(client)) this.handle({ type: 'client-throttled', client, isOn })
    })
    this.#readers.set(client, reader)
    if ('onCommand' in connection)
      connection.onCommand = (command) => {
        this.counters.linesIn++
        this.handle({ type: 'client-command', client, command })
        reader.countMessage()
      }
    else if (connection.dialect !== 'mqtt') {
      connection.onClientLine = ({ value, activity }) => {
        this.counters.linesIn++
        this.buffers.completed(connection)
        this.handle({ type: 'client-line', client, value, activity })
        reader.countMessage()
      }
      // Batch messages only without a rate limit, which has to count them one by one.
      if (this.#maxRate === undefined)
        connection.onActivityLines = (lines) => {
          this.counters.linesIn += lines.spans.length / 2
          this.buffers.completed(connection)
          this.handle({ type: 'client-activities', client, lines })
        }
      connection.onGarbled = (info) => this.handle({ type: 'client-garbled', client, info })
    }
    connection.onEnded = () => this.#closes.report({ type: 'client-ended', client })
    connection.onClosed = (isReset) => {
      this.#readers.delete(client)
      if (this.#connections.delete(client)) this.#closes.report({ type: 'client-closed', client, isReset })
    }
    connection.onBlocked = () => this.handle({ type: 'client-blocked', client })
    connection.onDrained = () => this.handle({ type: 'client-drained', client })
    const { dialect, remoteHost, reachedAt } = connection
    this.handle({
      type: 'client-opened',
      client,
      remoteHost,
      isRemote: connection.isRemote,
      protocol: 'onCommand' in connection ? (isVisitor ? 'http' : 'sse') : 'json',
      addressGroup: addressGroup(remoteHost),
      isTrusted: this.trusted.has(remoteHost),
      reachedAt,
      certificate: certificateForCore(connection.certificate, Date.now()),
      heldBytes: 'onCommand' in connection ? connection.heldBytes : undefined,
      freshToken: this.#freshToken(),
      dialect,
      isVisitor,
      isPinned,
    })
    return client
  }

  #freshToken(): SessionToken {
    if (this.#random.length === 0) this.#random = randomBytes(256 * tokenBytes)
    const token = this.#random.toString('hex', 0, tokenBytes)
    this.#random = this.#random.subarray(tokenBytes)
    return asSessionToken(token)
  }

  connectionOf(client: ClientId): ClientConnection | undefined {
    return this.#connections.get(client)
  }

  /** An adapter has passed one of this client's messages to the core. */
  countMessage(client: ClientId): void {
    this.counters.linesIn++
    if (this.#maxRate !== undefined) this.#readers.get(client)?.countMessage()
  }

  /** The client's IP address, or undefined if it has disconnected. */
  remoteHostOf(client: ClientId): string | undefined {
    return this.#connections.get(client)?.remoteHost
  }

  sourceOf(client: ClientId): Pick<RefusedClient, 'address' | 'certificate' | 'protocol'> {
    const connection = this.#connections.get(client)
    const isHttp = connection !== undefined && 'onCommand' in connection
    const protocol = isHttp ? 'http' : connection?.dialect === 'mqtt' ? 'mqtt' : 'json'
    const shown = connection?.certificate
    const certificate = shown && ('name' in shown ? shown.name : shown.claimedName)
    return { address: connection?.remoteHost ?? '', protocol, certificate }
  }

  send({ client, command }: ServerEffectOf<'send-to-client'>): void {
    const connection = this.#connections.get(client)
    if (connection === undefined) return
    const { unsentBytes } = connection
    connection.writeCommand(command)
    this.buffers.wrote(client, connection, unsentBytes, 1)
  }

  deliver({ clients, events }: ServerEffectOf<'deliver'>): void {
    let lines: Uint8Array | undefined
    for (const client of clients) {
      const connection = this.#connections.get(client)
      if (connection === undefined) continue
      this.counters.writes++
      const { unsentBytes } = connection
      if ('deliver' in connection) this.counters.bytesOut += connection.deliver(events)
      else {
        lines ??= this.#buffer.join(encodeJsonLines(events, nodePlatform))
        if (unsentBytes > 0) lines = this.#buffer.copyOut(lines)
        this.writes.admit(connection, lines.length)
        // A client that catches up or reads the past gets deliveries of its own. Shared ones are live.
        connection.write(lines, clients.length === 1 && lines.length >= leastCompressedBytes)
        if (connection.unsentBytes > 0) this.#buffer.giveUp(lines)
        this.counters.bytesOut += lines.length
      }
      this.buffers.wrote(client, connection, unsentBytes, clients.length)
    }
  }

  close({ client, dropsUnsent = false }: ServerEffectOf<'close-client'>): void {
    const connection = this.#connections.get(client)
    this.#connections.delete(client)
    this.#readers.get(client)?.discard()
    this.#readers.delete(client)
    if (connection === undefined) return
    connection.onOver = (isReset) => this.#closes.report({ type: 'client-closed', client, isReset })
    if (dropsUnsent && connection.destroy !== undefined) connection.destroy()
    else connection.close()
  }

  pause({ client }: ServerEffectOf<'pause-client'>): void {
    this.#readers.get(client)?.pause()
  }

  resume({ client }: ServerEffectOf<'resume-client'>): void {
    this.#readers.get(client)?.resume()
  }

  closeAll(): void {
    for (const connection of this.#connections.values()) connection.close()
    this.#connections.clear()
    this.#readers.clear()
  }
}
