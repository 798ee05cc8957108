/** The rules of Windows for fsync, renames, file locks, signals and line endings. */
import { ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import { createRequire } from 'node:module'
import os from 'node:os'
import { resolve } from 'node:path'
import { intercept, reportPlatform, systemError } from './patching.js'
import { hideLinuxFiles } from './without-proc.js'

// The imitation itself needs /proc.
const { readdirSync, readlinkSync } = fs

function checkFlush(descriptor: number): void {
  // The mode of this link reflects how the file was opened. A directory is never open for writing.
  if ((fs.lstatSync(`/proc/self/fd/${descriptor}`).mode & 0o200) === 0) throw systemError('EPERM', 'fsync')
}

function filesOpenIn(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`)
    } catch {
      return []
    }
  })
}

/**
 * Like Windows, refuses a rename that would replace an open file or move a folder that contains one. Files open in the
 * parent process count too, so that a test can play another program.
 */
function checkRename(args: readonly unknown[]): void {
  const [from, to] = args.map((path) => resolve(String(path)))
  const open = [process.pid, process.ppid].flatMap(filesOpenIn)
  if (!open.some((file) => file === to || file.startsWith(`${from}/`))) return
  process.stderr.write(`imitation: refused to rename ${from}\n`)
  throw systemError('EPERM', 'rename')
}

function delivered(signal: unknown): unknown {
  if (signal === 'SIGSTOP' || signal === 'SIGCONT') throw systemError('ERR_UNKNOWN_SIGNAL', signal)
  return signal === 0 ? 0 : 'SIGKILL'
}

const handle = await fs.promises.open(process.execPath)
await handle.close()
for (const name of ['sync', 'datasync']) {
  intercept(fs, `f${name}Sync`, (args, proceed) => {
    checkFlush(args[0] as number)
    return proceed(args)
  })
  intercept(Object.getPrototypeOf(handle) as object, name, async (args, proceed, self) => {
    checkFlush((self as typeof handle).fd)
    return await proceed(args)
  })
}
intercept(fs, 'renameSync', (args, proceed) => {
  checkRename(args)
  return proceed(args)
})
intercept(fs.promises, 'rename', async (args, proceed) => {
  checkRename(args)
  return await proceed(args)
})
intercept(createRequire(import.meta.url)('fs-native-extensions') as object, 'tryLock', (args, proceed) => {
  if (proceed(args) === false) throw systemError('EBUSY', 'lock')
  return true
})
intercept(ChildProcess.prototype, 'kill', ([signal], proceed) => proceed([delivered(signal)]))
intercept(process, 'kill', ([pid, signal], proceed) => {
  if ((pid as number) < 0) throw systemError('ESRCH', 'kill')
  return proceed([pid, delivered(signal)])
})
Object.defineProperty(os, 'EOL', { value: '\r\n' })
reportPlatform('win32')
hideLinuxFiles()
