// Loading ava and the code takes longer than most test files run. So files whose tests are all synchronous, and thus
// cannot disturb each other, share processes in the quick suite. Their titles must be unique within a package.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { startsProcesses } from './reruns.mjs'

const folder = 'test/dist/grouped'
const filesPerGroup = 30
const sharesState = /\basync\b|\bawait\b|\bPromise\b|\btest\.(before|after|serial)|\bprocess\.(env|chdir)\b/

// A file that starts processes is rerun if it fails. It cannot be in a group, because the group's other files would be
// rerun with it.
const needsOwnProcess = (path) => sharesState.test(readFileSync(path, 'utf8')) || startsProcesses(path)

/**
 * Writes one test file per group, which imports its members.
 * @param byPackage lists of test files, relative to `root`
 * @returns patterns that exclude the members
 */
export function groupTests(root, byPackage) {
  rmSync(new URL(folder, root), { recursive: true, force: true })
  mkdirSync(new URL(folder, root), { recursive: true })
  return Object.entries(byPackage).flatMap(([name, files]) => {
    const members = files.filter((file) => !needsOwnProcess(fileURLToPath(new URL(file, root))))
    for (let at = 0; at < members.length; at += filesPerGroup) {
      const imports = members.slice(at, at + filesPerGroup).map((file) => `import '../../../${file}'\n`)
      writeFileSync(new URL(`${folder}/${name}-${1 + at / filesPerGroup}.test.js`, root), imports.join(''))
    }
    return members.map((file) => `!${file}`)
  })
}
