/**
 * Assigns loopback addresses to a run's processes. Where all of 127.0.0.0/8 is local (Linux, Windows), each process
 * gets its own, so that a relay can identify the source of a connection. Elsewhere (macOS) all share 127.0.0.1, and a
 * partition blocks only a server's inbound connections.
 */
import { once } from 'node:events'
import { createServer } from 'node:net'

export interface LoopbackAddresses {
  /** Every process has its own address. */
  readonly areOwn: boolean
  /** The address that the process with this index listens on and connects from. */
  process(at: number): string
  /**
   * The address of the relay in front of the process with this index. It is never a source address, so no outgoing
   * connection can take the relay's port while the relay is closed.
   */
  relay(at: number): string
}

export async function loopbackAddresses(): Promise<LoopbackAddresses> {
  if (!(await canListenAt('127.7.0.1'))) {
    return { areOwn: false, process: () => '127.0.0.1', relay: () => '127.0.0.1' }
  }
  return { areOwn: true, process: (at) => `127.7.0.${at + 1}`, relay: (at) => `127.7.1.${at + 1}` }
}

async function canListenAt(host: string): Promise<boolean> {
  const probe = createServer()
  try {
    probe.listen(0, host)
    await once(probe, 'listening')
    return true
  } catch {
    return false
  } finally {
    probe.close()
  }
}
