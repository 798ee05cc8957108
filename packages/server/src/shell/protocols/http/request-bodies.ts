/** Reads the bodies of requests, within a limit for all of them together that no single address can use up. */
import type { IncomingMessage } from 'node:http'
import { maxLineBytes } from '@jwp/protocol'
import { addressGroup } from '@jwp/transport'
import { heapCosts } from '../../../core/broker/quotas/heap-costs.js'
import { fairAllowance } from '../../../core/broker/quotas/quota.js'
import { Usage } from '../../../core/broker/quotas/usage.js'

/** This many bytes of each body, and of its headers, are exempt from the limit. */
const exemptBytes = 4_096

export class RequestBodies {
  readonly #usage = new Usage()

  constructor(private readonly limitBytes: number) {}

  read(request: IncomingMessage): Promise<Buffer | 'too long' | 'no room' | 'gone'> {
    const address = addressGroup(request.socket.remoteAddress ?? '') ?? ''
    const usage = this.#usage
    const take = (bytes: number): boolean => {
      const fits = bytes <= fairAllowance(this.limitBytes - usage.total, usage.of(address))
      if (fits) usage.add(address, bytes)
      return fits
    }
    const headBytes = Math.max(0, heapCosts.httpHead(request.url ?? '', request.rawHeaders) - exemptBytes)
    return new Promise((resolve) => {
      if (!take(headBytes)) return resolve('no room')
      // One buffer that grows: a byte at a time must not cost an object per byte.
      let body: Buffer | undefined = Buffer.allocUnsafe(exemptBytes)
      let length = 0
      const end = (result: Buffer | 'too long' | 'no room' | 'gone'): void => {
        if (body !== undefined) usage.add(address, exemptBytes - body.length - headBytes)
        body = undefined
        resolve(result)
      }
      request.on('data', (chunk: Buffer) => {
        if (body === undefined) return
        if (length + chunk.length > maxLineBytes) return end('too long')
        if (length + chunk.length > body.length) {
          const size = Math.min(maxLineBytes, Math.max(2 * body.length, length + chunk.length))
          if (!take(size - body.length)) return end('no room')
          body = Buffer.concat([body.subarray(0, length)], size)
        }
        length += chunk.copy(body, length)
      })
      request.on('end', () => end(body?.subarray(0, length) ?? 'gone'))
      request.on('close', () => end('gone'))
      request.on('error', () => end('gone'))
    })
  }
}
