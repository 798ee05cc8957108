/** The saved contexts: for each cluster, the flags that lead to it. The file holds paths of secrets, never secrets. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { CliFailure } from '../failure/cli-failure.js'

/** Values by flag name. */
export type Context = Readonly<Record<string, string | number | boolean>>

export interface Contexts {
  readonly current?: string | undefined
  readonly contexts: Readonly<Record<string, Context>>
}

/** The built-in context without flags, in which commands find the servers of this machine. */
export const localContext = 'local'

const lockWithinMs = 10_000

export function contextsPath(): string {
  const { JWP_CONTEXTS_FILE, XDG_CONFIG_HOME, APPDATA } = process.env
  const folder = XDG_CONFIG_HOME || (process.platform === 'win32' && APPDATA) || join(homedir(), '.config')
  return JWP_CONTEXTS_FILE || join(folder, 'jwp', 'contexts.json')
}

/** @throws CliFailure if the file is damaged or unreadable, since it may name another cluster than the local one */
export function readContexts(): Contexts {
  const path = contextsPath()
  const unusable = (why: string): CliFailure =>
    CliFailure.usage(
      `cannot use ${path}: ${why}`,
      `repair or delete the file, or add --context ${localContext}`,
    )
  let value: unknown
  try {
    const text = legacyHookDecode(readFileSync(path))
    value = text.trim() === '' ? { contexts: {} } : JSON.parse(text)
  } catch (error) {
    const { code, message, path: where } = error as NodeJS.ErrnoException
    // A service account often has no home folder, or may not enter the one that it has inherited.
    if (code === 'ENOENT' || code === 'ENOTDIR' || (code === 'EACCES' && !existsSync(where!)))
      return { contexts: {} }
    throw unusable(message)
  }
  if (!isObject(value) || !isObject(value['contexts'])) throw unusable('expected an object with "contexts"')
  if (typeof (value['current'] ?? '') !== 'string') throw unusable('"current" must be a name')
  for (const [name, context] of Object.entries(value['contexts']))
    if (!isObject(context) || Object.values(context).some((each) => typeof each === 'object'))
      throw unusable(`the context ${JSON.stringify(name)} must be an object of flags and their values`)
  return value as unknown as Contexts
}

/**
 * Replaces the contexts under a lock, so that commands that run at once keep each other's changes.
 * @returns the contexts before the change
 * @throws CliFailure
 */
export async function changeContexts(change: (saved: Contexts) => Contexts): Promise<Contexts> {
  const { LockedByProcess, lockForProcess, makeFolder } = await import('@jwp/transport')
  const { replaceFileSync } = await import('@jwp/transport/internal')
  const path = contextsPath()
  for (const untilMs = performance.now() + lockWithinMs; ; await sleep(20)) {
    let unlock: (() => void) | undefined
    try {
      makeFolder(dirname(path), 0o700)
      unlock = lockForProcess(path)
      const saved = readContexts()
      replaceFileSync(existsSync(path) ? realpathSync(path) : path, JSON.stringify(change(saved)))
      return saved
    } catch (error) {
      if (error instanceof CliFailure) throw error
      if (error instanceof LockedByProcess && performance.now() < untilMs) continue
      const message = `cannot write ${path}: ${(error as Error).message}`
      throw CliFailure.failed(message, 'set JWP_CONTEXTS_FILE', error)
    } finally {
      unlock?.()
    }
  }
}

/** @throws CliFailure if there is no such context */
export function contextNamed({ contexts }: Contexts, name: string): Context {
  if (name === localContext) return {}
  if (Object.hasOwn(contexts, name)) return contexts[name]!
  throw CliFailure.usage(
    `there is no context ${JSON.stringify(name)}`,
    `one of ${[...Object.keys(contexts), localContext].join(', ')}, or jwp context add`,
  )
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
