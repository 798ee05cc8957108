/** `node aedes.js PORT`: an Aedes broker with its defaults. */
import { createServer, type Socket } from 'node:net'
import { loadLibrary } from '../libraries.js'

interface Library {
  readonly Aedes: { createBroker(): Promise<{ readonly handle: (socket: Socket) => void }> }
}

const { Aedes } = await loadLibrary<Library>('aedes')
const { handle } = await Aedes.createBroker()
createServer({ noDelay: true }, handle).listen(Number(process.argv[2]), '127.0.0.1')
