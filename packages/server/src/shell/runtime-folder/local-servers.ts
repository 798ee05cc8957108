/**
 * Each server on this machine stores its port and secret in the user's runtime folder, so that `jwp
 * server -rp 3781` joins without `-s` and `jwp tree` finds the cluster without an address. For loopback only.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { isLocalhost } from '@jwp/protocol'
import { readPrivateJson, removeFile, writePrivateJson } from '../common/private-file.js'
import { runtimeFolder } from './runtime-folder.js'

export interface LocalServer {
  readonly port: number
  readonly pid: number
  readonly secret: string
  /**
   * The generated token that authorises commands such as "jwp access". Undefined if the operator has configured one.
   */
  readonly operatorToken?: string | undefined
  readonly name: string
  readonly hostname: string
  /** The address that the server listens on, or undefined for all interfaces. */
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

/** The secret of the local server on this port. Undefined if there is none, or the runtime folder is unusable. */
export function findSecret(port: number, host?: string): string | undefined {
  try {
    const entries = [host, undefined].map((each) => readPrivateJson(entryFileOf(fileKeyOf(port, each))))
    return entries.filter(isLocalServer).find(({ pid }) => isAlive(pid))?.secret
  } catch {
    return undefined
  }
}

/** @throws Error when the runtime folder cannot be written */
export function addLocalServer(server: LocalServer): void {
  writePrivateJson(entryFileOf(fileKeyOf(server.port, server.bindHost)), server)
}

/**
 * Removes this server's entry, but not that of a server that has taken over the port. Never throws, so that shutdown
 * continues.
 */
export function removeLocalServer(key: string): void {
  try {
    const server = readPrivateJson(entryFileOf(key))
    if (!isLocalServer(server) || server.pid !== process.pid) return
    writePrivateJson(leftFileOf(key), { secret: server.secret })
    removeFile(entryFileOf(key))
  } catch {
    // The folder is gone or out of reach. What remains does no harm: entries of dead processes are ignored.
  }
}

/**
 * The secret of the last server on this port, whether it shut down or was killed. A server that restarts without a
 * configured secret reuses it, so that the others can still connect. It also supplies the secret of a configured parent
 * that is down.
 */
export function findFormerSecret(key: string): string | undefined {
  try {
    const killed = readPrivateJson(entryFileOf(key))
    if (isLocalServer(killed)) return killed.secret
    const { secret } = (readPrivateJson(leftFileOf(key)) ?? {}) as { secret?: unknown }
    return typeof secret === 'string' ? secret : undefined
  } catch {
    // An unusable runtime folder has no stored secret.
    return undefined
  }
}

/** @throws Error when the runtime folder cannot be used */
export function entryFileOf(key: string): string {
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
