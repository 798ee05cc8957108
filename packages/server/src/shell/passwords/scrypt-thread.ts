/** A worker thread that answers each password and salt with its ticket. */
import { parentPort } from 'node:worker_threads'
import { ticketOf } from './scrypt-steps.js'

export interface ScryptJob {
  readonly password: string
  /** Hex. */
  readonly salt: string
}

parentPort?.on('message', ({ password, salt }: ScryptJob) => {
  parentPort?.postMessage(ticketOf(password, Buffer.from(salt, 'hex')).toString('base64'))
})
