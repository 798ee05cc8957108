/** Reads a secret from a file that no other user may read. */
import { accessSync, closeSync, constants, fstatSync, openSync, readSync } from 'node:fs'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { maxTokenBytes } from '@jwp/protocol'
import { CliFailure } from '../failure/cli-failure.js'

/** A secret is one line, so limit the read in case a huge file is named by mistake. */
const mostBytes = maxTokenBytes + 1
/**
 * Forbidden mode bits. Group read is allowed, because systemd's `LoadCredential` and Kubernetes' `fsGroup` use 0440.
 */
const othersMayReadOrWrite = 0o027

/** The first line of the file. @throws CliFailure when it cannot be read, is empty, or others may read or change it. */
export function readSecretFile(path: string): string {
  const bytes = readPrivateFile(path, (file) => readUpTo(file, mostBytes), {
    forbidden: othersMayReadOrWrite,
    exposed: `the secret file ${path} is accessible to other users`,
    unreadable: (why) => invalidFile(`cannot read the secret file ${path}: ${why}`),
  })
  const text = legacyHookDecode(bytes)
  const end = text.search(/[\r\n]/)
  const secret = end === -1 ? text : text.slice(0, end)
  if (secret.includes('\0'))
    throw invalidFile(`${path} is binary, or UTF-16 without a byte order mark: save it as UTF-8`)
  if (secret === '') throw invalidFile(`the first line of ${path} is empty: expected a secret`)
  if (end === -1 && bytes.length === mostBytes)
    throw invalidFile(`the first line of ${path} is too long for a secret`)
  return secret
}

/** @throws CliFailure `exposed` when the file's mode has a forbidden bit, `unreadable` for any other error */
export function readPrivateFile(
  path: string,
  read: (file: number) => Buffer,
  {
    forbidden,
    exposed,
    unreadable,
  }: { forbidden: number; exposed: string; unreadable: (why: string) => CliFailure },
): Buffer {
  let file: number | undefined
  try {
    file = openSync(path, 'r')
    // Check the open descriptor, because the path may have been replaced in the meantime.
    const { mode } = fstatSync(file)
    if ((mode & forbidden) === 0 || process.platform === 'win32') return read(file)
    throw CliFailure.usage(`${exposed} (mode ${(mode & 0o777).toString(8)})`, modeAdvice(path))
  } catch (error) {
    throw error instanceof CliFailure ? error : unreadable((error as Error).message)
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

/** `chmod` is no help on a read-only mount, such as a Kubernetes Secret with its default mode. */
function modeAdvice(path: string): string {
  const atMount =
    "mount it with mode 0440 and this process's group: in Kubernetes, set defaultMode: 0440 on the volume, and fsGroup in the pod's securityContext"
  try {
    accessSync(path, constants.W_OK)
    return `chmod 600 ${path}`
  } catch (error) {
    // To a process that lacks write permission, Linux does not reveal that a bind mount is read-only.
    return (error as NodeJS.ErrnoException).code === 'EROFS'
      ? `the file is on a read-only mount, so ${atMount}`
      : `chmod o-rwx,g-wx ${path} as its owner; if it is on a read-only mount, ${atMount}`
  }
}

/** A pipe (`--secret-file <(pass jwp)`) may hand out its line in pieces. */
function readUpTo(file: number, limit: number): Buffer {
  const buffer = Buffer.alloc(limit)
  let filled = 0
  while (filled < limit) {
    const count = readSync(file, buffer, filled, limit - filled, null)
    if (count === 0) break
    filled += count
  }
  return buffer.subarray(0, filled)
}

const invalidFile = (message: string) =>
  CliFailure.usage(message, 'put the secret on the first line of a file that only you can read')
