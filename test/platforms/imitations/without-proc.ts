/** Hides the special files that only Linux has. */
import fs from 'node:fs'
import { intercept, systemError } from './patching.js'

const isHidden = (path: unknown): boolean => /^\/(proc|sys|dev\/full|dev\/shm)(\/|$)/.test(String(path))

export function hideLinuxFiles(): void {
  intercept(fs, 'existsSync', (args, proceed) => !isHidden(args[0]) && proceed(args))
  for (const name of ['open', 'readFile', 'readdir', 'readlink', 'stat', 'statfs']) {
    intercept(fs, `${name}Sync`, (args, proceed) => {
      if (isHidden(args[0])) throw systemError('ENOENT', name)
      return proceed(args)
    })
    intercept(fs.promises, name, (args, proceed) =>
      isHidden(args[0]) ? Promise.reject(systemError('ENOENT', name)) : proceed(args),
    )
  }
}
