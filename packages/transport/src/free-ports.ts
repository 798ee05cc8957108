/** Finds free ports outside the ephemeral range, so that no outgoing connection takes one before it is used. */
import { createSocket } from 'node:dgram'
import getPort from 'get-port'

/** The range lies above well-known services and below the ephemeral ports of Linux, macOS and Windows. */
const lowest = 15_000
const count = 17_000
/** After this many occupied ports in a row, `freePort` lets the system choose. */
const maxAttempts = 50
/** Long enough for a process to start, and to be killed and restarted on its port. */
const reservedMs = 600_000

/**
 * Finds free ports, and reserves them against other JWP processes on this machine for ten minutes or until this process
 * ends.
 * @param host the address on which they must be free (default: all)
 */
export async function freePorts(wanted: number, host?: string): Promise<number[]> {
  const ports: number[] = []
  while (ports.length < wanted) ports.push(await freePort(host))
  return ports
}

export async function freePort(host?: string): Promise<number> {
  // By default get-port picks an ephemeral port, which an outgoing connection may take before it is listened on.
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const port = anyPort(count)
    if (await take(port, host)) return port
  }
  return getPort(host === undefined ? {} : { host })
}

/** Finds `wanted` consecutive free ports, and returns the first. */
export async function freePortRange(wanted: number): Promise<number> {
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const first = anyPort(count - wanted)
    if (await areFree(first, wanted)) return first
  }
  throw new Error(`cannot find ${wanted} consecutive free ports`)
}

async function areFree(first: number, wanted: number): Promise<boolean> {
  for (let port = first; port < first + wanted; port++) if (!(await take(port))) return false
  return true
}

/**
 * Reserves a port, then checks that it is free. The check listens on the port briefly, so doing it first could break
 * another process that has reserved the port and is about to listen.
 */
async function take(port: number, host?: string): Promise<boolean> {
  return (await reserve(port)) && (await getPort(host === undefined ? { port } : { port, host })) === port
}

/** The UDP port of the same number is the lock: it leaves the TCP port free, and a killed process releases it. */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const lock = createSocket('udp4').unref()
    const release = setTimeout(() => lock.close(), reservedMs).unref()
    lock.on('error', ({ code }: NodeJS.ErrnoException) => {
      clearTimeout(release)
      lock.close()
      // Only EADDRINUSE means that the port is reserved. After any other error, as where UDP is forbidden, use it
      // without a reservation.
      resolve(code !== 'EADDRINUSE')
    })
    lock.bind({ port, address: '127.0.0.1', exclusive: true }, () => {
      resolve(true)
    })
  })
}

const anyPort = (among: number): number => lowest + Math.floor(Math.random() * among)
