/** Reads the fields of one packet strictly. `mqtt-packet` accepts invalid UTF-8 and repeated properties, and reorders them. */
import { isUtf8 } from 'node:buffer'
import { mqtt } from '@jwp/server/core'

export class Violation extends Error {
  constructor(
    readonly reason: number,
    info: string,
  ) {
    super(info)
  }
}

export const malformed = (info: string): Violation => new Violation(mqtt.reasons.malformed, info)
export const protocolError = (info: string): Violation => new Violation(mqtt.reasons.protocolError, info)

type Kind = 'flag' | 'uint16' | 'uint32' | 'varint' | 'text' | 'binary' | 'pair'

/** The properties that a client may send, by identifier (MQTT 5, section 2.2.2.2). */
export const property = {
  payloadFormat: 0x01,
  messageExpiry: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionId: 0x0b,
  sessionExpiry: 0x11,
  authenticationMethod: 0x15,
  authenticationData: 0x16,
  requestProblemInformation: 0x17,
  willDelay: 0x18,
  requestResponseInformation: 0x19,
  reasonString: 0x1f,
  receiveMaximum: 0x21,
  topicAliasMaximum: 0x22,
  topicAlias: 0x23,
  user: 0x26,
  maximumPacketSize: 0x27,
} as const

const p = property
const kinds = new Map<number, Kind>(
  (
    [
      ['flag', p.payloadFormat, p.requestProblemInformation, p.requestResponseInformation],
      ['uint16', p.receiveMaximum, p.topicAliasMaximum, p.topicAlias],
      ['uint32', p.messageExpiry, p.sessionExpiry, p.willDelay, p.maximumPacketSize],
      ['varint', p.subscriptionId],
      ['text', p.contentType, p.responseTopic, p.authenticationMethod, p.reasonString],
      ['binary', p.correlationData, p.authenticationData],
      ['pair', p.user],
    ] as const
  ).flatMap(([kind, ...ids]) => ids.map((id) => [id, kind] as const)),
)
const neverZero: readonly number[] = [p.receiveMaximum, p.maximumPacketSize, p.subscriptionId]

/** The properties that are forwarded to subscribers unchanged. */
export const forwarded: readonly number[] = [
  p.payloadFormat,
  p.contentType,
  p.responseTopic,
  p.correlationData,
  p.user,
]

export interface Properties {
  /** The values by property identifier; 0 for a property that is not a number. */
  readonly numbers: ReadonlyMap<number, number>
  readonly forwarded: Buffer | undefined
}

export const noProperties: Properties = { numbers: new Map(), forwarded: undefined }

/** Each method throws a `Violation` on invalid input. */
export class PacketReader {
  constructor(
    private readonly bytes: Buffer,
    private at: number,
    private readonly end: number,
  ) {}

  get isAtEnd(): boolean {
    return this.at === this.end
  }

  finish(): void {
    if (!this.isAtEnd) throw malformed('bytes after the last field')
  }

  uint(length: 1 | 2 | 4): number {
    const { bytes } = this
    const at = this.#skip(length)
    return length === 1
      ? bytes[at]!
      : length === 2
        ? (bytes[at]! << 8) | bytes[at + 1]!
        : bytes.readUInt32BE(at)
  }

  packetId(): number {
    const id = this.uint(2)
    if (id === 0) throw protocolError('the packet identifier is 0')
    return id
  }

  varint(): number {
    for (let shift = 0, value = 0; shift < 28; shift += 7) {
      const byte = this.uint(1)
      value |= (byte & 0x7f) << shift
      if (byte === 0 && shift > 0) throw malformed('a length is not in its shortest form')
      if (byte < 0x80) return value
    }
    throw malformed('a length has more than four bytes')
  }

  binary(): Buffer {
    return this.bytes.subarray(this.#skip(this.uint(2)), this.at)
  }

  text(): string {
    const from = this.#skip(this.uint(2))
    const text = this.bytes.toString('utf8', from, this.at)
    if (text.includes('\0') || (text.includes('\ufffd') && !isUtf8(this.bytes.subarray(from, this.at))))
      throw malformed('a string is not UTF-8, or contains U+0000')
    return text
  }

  rest(): Buffer {
    return this.bytes.subarray(this.#skip(this.end - this.at), this.end)
  }

  properties(allowed: readonly number[]): Properties {
    const length = this.varint()
    if (length === 0) return noProperties
    const reader = new PacketReader(this.bytes, this.#skip(length), this.at)
    const numbers = new Map<number, number>()
    const kept: Buffer[] = []
    while (!reader.isAtEnd) {
      const from = reader.at
      const id = reader.varint()
      if (!allowed.includes(id))
        throw (id === p.subscriptionId ? protocolError : malformed)(`property ${id} is not allowed here`)
      if (id !== p.user && numbers.has(id)) throw protocolError(`property ${id} occurs twice`)
      numbers.set(id, reader.#value(id))
      if (numbers.get(id) === 0 && neverZero.includes(id)) throw protocolError(`property ${id} is 0`)
      if (forwarded.includes(id)) kept.push(this.bytes.subarray(from, reader.at))
    }
    return { numbers, forwarded: kept.length === 0 ? undefined : Buffer.concat(kept) }
  }

  #value(id: number): number {
    const kind = kinds.get(id)!
    if (kind === 'varint') return this.varint()
    if (kind === 'uint16' || kind === 'uint32') return this.uint(kind === 'uint16' ? 2 : 4)
    if (kind === 'flag') {
      const value = this.uint(1)
      if (value > 1) throw protocolError(`property ${id} is neither 0 nor 1`)
      return value
    }
    if (kind === 'binary') this.binary()
    else if (/^$|[+#]/.test(this.text()) && id === p.responseTopic)
      throw protocolError('the response topic is empty or has a wildcard')
    if (kind === 'pair') this.text()
    return 0
  }

  /** @returns where the skipped bytes begin */
  #skip(length: number): number {
    if (this.at + length > this.end) throw malformed('a field is longer than its packet')
    return (this.at += length) - length
  }
}
