/**
 * Creates a folder and its parents. Node's recursive `mkdir` loops forever where folders cannot be created, such as in
 * /proc.
 */
import { mkdirSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * @param mode the permissions of newly created folders
 * @throws a system error
 */
export function makeFolder(path: string, mode: number): void {
  const missing: string[] = []
  for (let at = resolve(path); !exists(at); at = dirname(at)) missing.unshift(at)
  for (const folder of missing) {
    try {
      mkdirSync(folder, { mode })
    } catch (error) {
      // Another process may have created the folder meanwhile.
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
  if (statSync(path).isDirectory()) return
  throw Object.assign(new Error(`${path} is not a directory`), { code: 'ENOTDIR' })
}

function exists(path: string): boolean {
  return dirname(path) === path || statSync(path, { throwIfNoEntry: false }) !== undefined
}
