/**
 * The local keyring: each server on this machine leaves its port and secret in the user's runtime folder, so that
 * `jwp server -rp 3781` joins without `-s` and `jwp tree` finds the network without an address. For loopback only.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { isLocalhost } from '@jwp/protocol'
import { readPrivateJson, removeFile, writePrivateJson } from './private-file.js'
import { runtimeFolder } from './runtime-folder.js'

export interface LocalServer {
  readonly port: number
  readonly pid: number
  readonly secret: string
  /** By which "jwp access" shows that it may change rules; undefined: the operator has given the server another one. */
  readonly operatorToken?: string | undefined
  readonly name: string
  readonly hostname: string
  /** The one address it listens on. Undefined: all. */
  readonly bindHost?: string | undefined
  readonly clock: { readonly host: string; readonly port: number }
}

const pattern = /^server-\d+(?:@.+)?\.json$/

/** Part of the names of a server's files: servers on different addresses may have the same port. */
export function fileKeyOf(port: number, host: string | undefined): string {
  const isUsual = host === undefined || isLocalhost(host)
  return isUsual ? String(port) : `${port}@${encodeURIComponent(host)}`
}

/**
 * Servers of this user that are alive on this machine, by port.
 * @throws Error when the runtime folder cannot be used
 */
export function listLocalServers(): LocalServer[] {
  const folder = runtimeFolder()
  return readdirSync(folder)
    .filter((file) => pattern.test(file))
    .map((file) => readPrivateJson(join(folder, file)))
    .filter(isLocalServer)
    .filter((server) => isAlive(server.pid))
    .sort((a, b) => a.port - b.port)
}

/** The secret of the server that listens at this port on this machine. A folder that cannot be used knows none. */
export function findSecret(port: number, host?: string): string | undefined {
  try {
    const entries = [host, undefined].map((each) => readPrivateJson(keyringFileOf(fileKeyOf(port, each))))
    return entries.filter(isLocalServer).find(({ pid }) => isAlive(pid))?.secret
  } catch {
    return undefined
  }
}

/** @throws Error when the runtime folder cannot be written */
export function enterKeyring(server: LocalServer): void {
  writePrivateJson(keyringFileOf(fileKeyOf(server.port, server.bindHost)), server)
}

/**
 * Removes only the entry of this server: one that took over the port meanwhile keeps its own. Never throws: leaving
 * continues without it.
 */
export function leaveKeyring(key: string): void {
  try {
    const server = readPrivateJson(keyringFileOf(key))
    if (!isLocalServer(server) || server.pid !== process.pid) return
    writePrivateJson(leftFileOf(key), { secret: server.secret })
    removeFile(keyringFileOf(key))
  } catch {
    // The folder is gone or out of reach. What remains does no harm: entries of dead processes are ignored.
  }
}

/**
 * The secret of the server that listened at this port last, whether it left or was killed. By it other servers
 * recognize it when it is started again without one, and it recognizes its configured parent when that one is down.
 */
export function findFormerSecret(key: string): string | undefined {
  try {
    const killed = readPrivateJson(keyringFileOf(key))
    if (isLocalServer(killed)) return killed.secret
    const { secret } = (readPrivateJson(leftFileOf(key)) ?? {}) as { secret?: unknown }
    return typeof secret === 'string' ? secret : undefined
  } catch {
    // A folder that cannot be used remembers none.
    return undefined
  }
}

/** @throws Error when the runtime folder cannot be used */
export function keyringFileOf(key: string): string {
  return join(runtimeFolder(), `server-${key}.json`)
}

function leftFileOf(key: string): string {
  return join(runtimeFolder(), `left-${key}.json`)
}

function isLocalServer(value: unknown): value is LocalServer {
  const { port, pid, secret } = (value ?? {}) as Partial<Record<keyof LocalServer, unknown>>
  return typeof port === 'number' && typeof pid === 'number' && typeof secret === 'string'
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
