import { randomBytes } from 'node:crypto'
import { createInterface } from 'node:readline'

/** For each line "COUNT LENGTH" of standard input, publishes that many numbered messages of random characters. */
export async function publishOnRequest(
  publish: (message: { n: number; text: string }) => unknown,
): Promise<void> {
  let n = 0
  console.log('ready')
  for await (const line of createInterface(process.stdin)) {
    const [count = 0, length = 0] = line.split(' ').map(Number)
    const text = (): string => randomBytes(length).toString('base64url').slice(0, length)
    await Promise.all(Array.from({ length: count }, async () => await publish({ n: n++, text: text() })))
    console.log(`published ${n}`)
  }
}
