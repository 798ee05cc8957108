/**
 * Lets root work on the data folder of a server that runs as another user. Switching to that user is no alternative:
 * systemd keeps the folders of dynamic users where only root can reach them.
 */
import { existsSync, lchownSync, lstatSync, readdirSync, statSync, type Stats } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { CannotStart } from '../../options/server-process-options.js'
import { describeFault } from './disk-faults.js'

/**
 * Runs `work`, and then gives root's files in `folder` to the owner of `model`, even if `work` has failed.
 * @param model a path that belongs to the server's user. If it is missing, the nearest folder above it counts.
 * @throws CannotStart
 */
export async function onBehalfOfOwner<Result>(
  folder: string,
  model: string,
  work: () => Promise<Result>,
): Promise<Result> {
  if (process.geteuid?.() !== 0) return work()
  const { existing, created } = pathTo(model)
  const { uid, gid } = statSync(existing)
  if (uid === 0) return work()
  // Fails on a foreign link before anything has changed.
  if (created.length === 0) entriesIn(folder, uid)
  try {
    return await work()
  } finally {
    if (existsSync(folder)) handOver(folder, created, { uid, gid })
  }
}

function pathTo(path: string): { existing: string; created: string[] } {
  const created: string[] = []
  let existing = resolve(path)
  for (; !existsSync(existing); existing = dirname(existing)) created.push(existing)
  return { existing, created }
}

function handOver(
  folder: string,
  created: readonly string[],
  { uid, gid }: Pick<Stats, 'uid' | 'gid'>,
): void {
  try {
    for (const path of [...entriesIn(folder, uid), ...created]) {
      const info = lstatSync(path)
      // A second name may be a link to a file elsewhere.
      if (info.uid === 0 && (info.isDirectory() || info.nlink === 1)) lchownSync(path, uid, gid)
    }
  } catch (error) {
    throw new CannotStart(
      'data',
      `cannot give the files in ${folder} to their user, ${uid} (${describeFault(error)}): run chown -R ${uid}:${gid} ${folder}/`,
    )
  }
}

/** Follows only links to the user's own files, so that the user cannot make root change others. @throws CannotStart */
function entriesIn(folder: string, uid: number): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => name !== 'lost+found')
    .flatMap((entry) => {
      const path = join(folder, entry.name)
      const target = statSync(path, { throwIfNoEntry: false })
      if (entry.isSymbolicLink() && target?.uid !== uid)
        throw new CannotStart('data', `${path} is a link to something that its user, ${uid}, does not own`)
      return [...(target?.isDirectory() === true ? entriesIn(path, uid) : []), path]
    })
}
