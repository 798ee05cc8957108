/** Turns disk errors into messages that tell the operator what to do. */

const byCode: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full: free up space',
  EDQUOT: 'disk quota exceeded: free up space or raise the quota',
  EROFS: 'the disk is read-only: remount it read-write',
  EACCES: 'permission denied: change its owner or mode',
  EPERM: 'permission denied: change its owner or mode',
  EFBIG: 'file size limit exceeded: raise it (ulimit -f)',
  EIO: 'I/O error: check the disk',
  ENOENT: 'cannot create a directory there',
  EBUSY: 'it is in use, or is a mount point: move its files away by hand',
  ENOTDIR: 'a path component is not a directory',
  ELOOP: 'the path contains a symlink loop',
}

/** LMDB's errors have the system's message text, but not its error code. */
const byMessage: readonly (readonly [RegExp, string])[] = [
  [/no space left/i, 'ENOSPC'],
  [/quota/i, 'EDQUOT'],
  [/read-only/i, 'EROFS'],
  [/permission denied/i, 'EACCES'],
  [/file too large/i, 'EFBIG'],
  [/input\/output error/i, 'EIO'],
]

export function describeFault(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  const known = byCode[code ?? ''] ?? byCode[byMessage.find(([pattern]) => pattern.test(message))?.[1] ?? '']
  return known === undefined ? message : known
}
