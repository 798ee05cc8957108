// Loading ava and the code takes longer than most test files run. So files whose tests are all synchronous, and thus
// cannot disturb each other, share processes in the quick suite. Their titles must be unique within a package.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'

const folder = 'test/dist/grouped'
const filesPerGroup = 30
const needsOwnProcess =
  /\basync\b|\bawait\b|\bPromise\b|\btest\.(before|after|serial)|\bprocess\.(env|chdir)\b/

/**
 * Writes one test file per group, which imports its members.
 * @param byPackage lists of test files, relative to `root`
 * @returns patterns that exclude the members
 */
export function groupTests(root, byPackage) {
  rmSync(new URL(folder, root), { recursive: true, force: true })
  mkdirSync(new URL(folder, root), { recursive: true })
  return Object.entries(byPackage).flatMap(([name, files]) => {
    const members = files.filter((file) => !needsOwnProcess.test(readFileSync(new URL(file, root), 'utf8')))
    for (let at = 0; at < members.length; at += filesPerGroup) {
      const imports = members.slice(at, at + filesPerGroup).map((file) => `import '../../../${file}'\n`)
      writeFileSync(new URL(`${folder}/${name}-${1 + at / filesPerGroup}.test.js`, root), imports.join(''))
    }
    return members.map((file) => `!${file}`)
  })
}
