/**
 * The backup file format: a header line, the frames that a parent would send to a new child, and a checksum of all
 * that, which reveals a truncated file.
 */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import {
  fromWire,
  MalformedMessage,
  maxFrameBytes,
  newestLevel,
  softwareVersion,
  toWire,
  type ServerMessage,
  type ServerStatus,
} from '@jwp/protocol'
import type { BackupMessage, ServerFigures } from '@jwp/server/core'
import { FrameSplitter, packFrame, unpackFrame } from '@jwp/transport'
import { packPart, partsIn, type BackupPart } from './history-section.js'

const title = 'JWP backup '
const longestLineBytes = 4_096
const checksumBytes = 32
/** The first format that was released. */
const oldestFormat = 2
/** From this format on, the history and its length follow the messages. The history may be empty. */
const historyFormat = 4
/** Each feature level has its own backup format, so that older software refuses the data. */
const formatAt = (level: number): number => level + 1
const historyLengthBytes = 8

export interface AboutBackup {
  /** The backup's format version. Versions up to 3 equal the server protocol version of the messages in it. */
  readonly protocol: number
  readonly software: string
  /** When the backup was made, in ISO 8601 with a precision of seconds. */
  readonly made: string
  readonly server: string
  /** The number of registered users. */
  readonly names: number
  readonly retainedTopics: number
}

export const aboutBackupOf = (
  { name, users, levels }: Pick<ServerStatus, 'name' | 'users' | 'levels'>,
  { retainedTopics }: Pick<ServerFigures, 'retainedTopics'>,
  unixMs: number,
): AboutBackup => ({
  protocol: formatAt(levels!.log),
  software: softwareVersion,
  made: `${new Date(unixMs).toISOString().slice(0, 19)}Z`,
  server: name,
  names: users,
  retainedTopics,
})

/** The file is not a usable backup. The message is meant for the operator. */
export class NoBackup extends Error {}

/** Encodes a backup, and yields to the event loop between messages. */
export async function* backupBytes(
  about: AboutBackup,
  messages: Iterable<BackupMessage>,
  history: Iterable<BackupPart> = [],
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  const line = Buffer.from(`${title}${JSON.stringify(about)}\n`)
  hash.update(line)
  yield line
  for (const message of messages) {
    for (const bytes of packFrame([toWire(message)])) {
      hash.update(bytes)
      yield bytes
    }
    await setImmediate()
  }
  for (const bytes of historyBytes(history)) {
    hash.update(bytes)
    yield bytes
    await setImmediate()
  }
  yield hash.digest()
}

function* historyBytes(history: Iterable<BackupPart>): Generator<Buffer> {
  let length = 0
  for (const part of history) {
    const bytes = packPart(part)
    length += bytes.length
    yield bytes
  }
  const trailer = Buffer.alloc(historyLengthBytes)
  trailer.writeBigUInt64LE(BigInt(length))
  yield trailer
}

export interface BackupFile {
  readonly about: AboutBackup
  /** @throws NoBackup */
  readonly messages: () => AsyncIterable<ServerMessage>
  readonly history?: () => AsyncIterable<BackupPart>
}

/** @throws NoBackup if the file is not a backup, is truncated, or has an unsupported format */
export async function openBackup(path: string): Promise<BackupFile> {
  try {
    const { line, checksum, bytes } = await endsOf(path)
    const about = aboutFrom(path, line)
    const range = { end: bytes - checksumBytes - 1 }
    const hash = createHash('sha256')
    for await (const chunk of createReadStream(path, range)) hash.update(chunk as Buffer)
    if (!hash.digest().equals(checksum)) throw new NoBackup(`${path} is truncated or corrupt`)
    const start = line.length + 1
    if (about.protocol < historyFormat)
      return { about, messages: () => messagesIn(path, { ...range, start }) }
    const historyEnd = bytes - checksumBytes - historyLengthBytes
    const trailer = await buffer(createReadStream(path, { ...range, start: historyEnd }))
    const historyStart = historyEnd - Number(trailer.readBigUInt64LE())
    if (historyStart <= start) throw new NoBackup(`${path} is invalid: its history has a wrong length`)
    return {
      about,
      messages: () => messagesIn(path, { start, end: historyStart - 1 }),
      ...(historyStart < historyEnd && { history: () => partsIn(path, historyStart, historyEnd) }),
    }
  } catch (error) {
    if (error instanceof NoBackup) throw error
    const { code, message } = error as NodeJS.ErrnoException
    throw new NoBackup(code === 'ENOENT' ? `file not found: ${path}` : `cannot read ${path}: ${message}`)
  }
}

interface Ends {
  readonly line: Buffer
  readonly checksum: Buffer
  readonly bytes: number
}

async function endsOf(path: string): Promise<Ends> {
  const file = await open(path)
  try {
    const { size } = await file.stat()
    const start = Buffer.alloc(Math.min(size, longestLineBytes))
    await file.read(start, 0, start.length, 0)
    const lineEnd = start.indexOf('\n')
    if (!start.subarray(0, title.length).equals(Buffer.from(title)) || lineEnd === -1)
      throw new NoBackup(`${path} is not a JWP backup`)
    const checksum = Buffer.alloc(checksumBytes)
    if (size > lineEnd + checksumBytes) await file.read(checksum, 0, checksumBytes, size - checksumBytes)
    return { line: start.subarray(0, lineEnd), checksum, bytes: Math.max(size, lineEnd + checksumBytes + 1) }
  } finally {
    await file.close()
  }
}

/**
 * Parses the header and checks the format version, before the rest is read: other versions may lay it out differently.
 */
function aboutFrom(path: string, line: Buffer): AboutBackup {
  let about: Partial<AboutBackup>
  try {
    about = JSON.parse(line.toString('utf8').slice(title.length)) as Partial<AboutBackup>
  } catch {
    throw new NoBackup(`${path} is not a JWP backup`)
  }
  const { protocol = 0, software = '?', made = '?', server = '?' } = about
  const { names = 0, retainedTopics = 0 } = about
  if (protocol >= oldestFormat && protocol <= formatAt(newestLevel))
    return { protocol, software, made, server, names, retainedTopics }
  const which = protocol > oldestFormat ? 'a newer' : 'an older'
  throw new NoBackup(
    `${path} was written by ${which} version of JWP (${software}) than this one (${softwareVersion}) reads: restore it with that version`,
  )
}

async function* messagesIn(
  path: string,
  range: { readonly start: number; readonly end: number },
): AsyncGenerator<ServerMessage> {
  const frames = new FrameSplitter(maxFrameBytes)
  for await (const chunk of createReadStream(path, range))
    for (const frame of frames.push(chunk as Buffer))
      for (const raw of unpackFrame(frame) ?? []) {
        const message = fromWire(raw)
        if (message.type === 'FOREIGN') throw new MalformedMessage('it has messages of another version')
        yield message
      }
  if (frames.flaw !== undefined) throw new MalformedMessage(frames.flaw)
}
