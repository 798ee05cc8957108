/** `jwp backup`: a copy of all that this server knows of the network, streamed as fast as the asker reads it. */
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { aboutBackupOf, backupBytes } from '../backup/backup-file.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'

export const backupRoute = ({ core }: OperatorServer): OperatorRoute => ({
  path: '/backup',
  stream: (_query, response) => {
    const about = aboutBackupOf(core().status(), core().figures(), Date.now())
    response.writeHead(200, { 'content-type': 'application/octet-stream' })
    const messages = core().backup()
    response.once('close', () => messages.return?.())
    // An asker that goes away is its own affair, and finds no checksum at the end.
    pipeline(Readable.from(backupBytes(about, messages)), response).catch(() => undefined)
  },
})
