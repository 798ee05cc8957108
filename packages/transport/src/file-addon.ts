/** Loads `fs-native-extensions`, which provides the file locks and sparse files that Node lacks. */
import { createRequire } from 'node:module'

interface FileAddon {
  /** Takes an exclusive lock that belongs to the open file, not to the process. False: another open file has it. */
  tryLock(descriptor: number, offset?: number, length?: number): boolean
  /** Marks the file as sparse, without which `trim` frees nothing on Windows. */
  sparse(descriptor: number): Promise<void>
  trim(descriptor: number, offset: number, length: number): Promise<void>
}

const name = 'fs-native-extensions'
const host = `${process.platform}-${process.arch}`

/**
 * Thrown if the native file-lock addon does not load. The cause is the platform or the installation, not the file to
 * lock.
 */
export class FileAddonUnavailable extends Error {
  constructor(cause: Error) {
    super(
      `file locks are unavailable, because ${name} does not load on ${host} (${cause.message.split('\n')[0]}): ` +
        'reinstall JWP, on Linux, macOS or Windows for x64 or arm64',
      { cause },
    )
  }
}

/** @throws FileAddonUnavailable */
export function loadFileAddon(): FileAddon {
  const require = createRequire(import.meta.resolve('@jwp/transport'))
  try {
    if (process.platform === 'linux') selectLinuxBinary(require)
    return require(name) as FileAddon
  } catch (error) {
    throw new FileAddonUnavailable(error as Error)
  }
}

/**
 * Makes `fs-native-extensions` use its glibc binary on every Linux, by putting it in the module cache in place of the
 * package's loader. On Alpine, that loader looks for a musl binary that is not shipped. The glibc binary works on musl
 * too, as `test/platforms` verifies. So processes on both take the same lock, and exclude each other on a shared
 * volume. The package is held at 1.5.1, because its later binaries need `fcntl64`, which musl lacks.
 */
function selectLinuxBinary(require: NodeJS.Require): void {
  const binary = require.resolve(`${name}/prebuilds/${host}/${name}.node`)
  require(binary)
  require.cache[require.resolve(`${name}/binding.js`)] ??= require.cache[binary]
}
