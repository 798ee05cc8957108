/**
 * What the rehearsal's client programs share. A program gets its settings as its argument, prints `ready` once it has
 * subscribed, publishes from the input line `start` to `finish`, and appends what it sees to a file.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Recorder } from '#support/rehearsal/observations.js'

export interface ProgramSettings {
  readonly file: string
  /** A JSON file with the output of `jwp users add --json`. */
  readonly passwordsFile: string
  /** The clients that this program runs. */
  readonly names: readonly string[]
  /** The servers' hosts. */
  readonly servers: readonly string[]
  /** The number of devices in the whole fleet. */
  readonly devices: number
  /** The states that the whole fleet publishes per second. */
  readonly rate: number
  readonly seed: number
  readonly isStrict: boolean
}

export const settings = JSON.parse(process.argv[2]!) as ProgramSettings

const accounts = JSON.parse(readFileSync(settings.passwordsFile, 'utf8')) as {
  username: string
  password: string
}[]
const passwords = new Map(accounts.map(({ username, password }) => [username, password]))
export const passwordOf = (name: string): string => passwords.get(name)!

let unwritten = ''
export const record: Recorder = (client, sight) => {
  unwritten += `${JSON.stringify({ atMs: Date.now(), client, ...sight })}\n`
}

export function flush(): void {
  if (unwritten !== '') appendFileSync(settings.file, unwritten)
  unwritten = ''
}
setInterval(flush, 500)

const ticksMs = [Date.now()]
setInterval(() => {
  if (ticksMs.push(Date.now()) > 3) ticksMs.shift()
}, 20)

/** How long ago this process may have got the input that it handles now. Input takes up to three turns to arrive. */
export const lagMs = (): number => Date.now() - ticksMs[0]!

/** Reports that the program is ready. `start` returns the function that stops publishing. */
export async function follow(start: () => () => void): Promise<void> {
  let finish = (): void => undefined
  console.log('ready')
  for await (const line of createInterface(process.stdin))
    if (line === 'start') finish = start()
    else finish()
}

/** Calls `act` at a fixed interval, and first after `firstMs`. @returns a function that stops that */
export function every(intervalMs: number, act: () => void, firstMs = intervalMs): () => void {
  let timer = setTimeout(() => {
    timer = setInterval(act, intervalMs)
    act()
  }, firstMs)
  return () => clearInterval(timer)
}

/** A message's text is its stream and its number. In the chat, it is a JSON object with these fields. */
function messageOf(text: string): { stream: string; n: number } {
  if (text.startsWith('{')) return JSON.parse(text) as { stream: string; n: number }
  const [stream, n] = text.split(' ') as [string, string]
  return { stream, n: Number(n) }
}

/** Records a message of the tenant. */
export function recordUnwanted(client: string, text: string, isStored: boolean): void {
  record(client, { saw: 'unwanted', ...messageOf(text), isStored })
}

export function recordReceipt(client: string, text: string, timestamp?: number): void {
  record(client, { saw: 'received', ...messageOf(text), ...(timestamp !== undefined && { timestamp }) })
}
