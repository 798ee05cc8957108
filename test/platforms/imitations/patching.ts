/** Changes the behaviour of Node's built-in modules in the process that an imitation is preloaded into. */
import { syncBuiltinESMExports } from 'node:module'

export const systemError = (code: string, call: string): Error =>
  Object.assign(new Error(`${code}: imitated failure, ${call}`), { code })

/** Replaces a method. `proceed` calls the original one. */
export function intercept(
  owner: object,
  name: string,
  replacement: (args: unknown[], proceed: (args: unknown[]) => unknown, self: unknown) => unknown,
): void {
  const methods = owner as Record<string, (...args: unknown[]) => unknown>
  const original = methods[name]!
  methods[name] = function (this: unknown, ...args: unknown[]): unknown {
    return replacement(args, (changed) => original.apply(this, changed), this)
  }
  syncBuiltinESMExports()
}

/** Node itself and the packages that load binaries must still see Linux. */
const nativeCallers =
  /node:|node_modules\/(@node-rs|detect-libc|esbuild|lmdb|node-gyp-build|require-addon|which-runtime)/

export function reportPlatform(platform: NodeJS.Platform): void {
  Object.defineProperty(process, 'platform', {
    get: () => (nativeCallers.test(String(new Error().stack).split('\n')[2] ?? 'node:') ? 'linux' : platform),
  })
}
