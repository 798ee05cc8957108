// Loading ava and the code takes longer than most test files run. So in the quick suite, files share processes unless
// they could disturb each other. Their titles must be unique within a package.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { startsProcesses, withHelpers } from './reruns.mjs'

const folder = 'test/dist/grouped'
const filesPerGroup = 30
/** These hooks would apply to the whole group. `test.after` is allowed, since it only cleans up later. */
const hooks = /\btest\.(serial\.)?(before|afterEach)/
/** ava starts the tests as soon as a module waits, and rejects those that are declared later. */
const topLevelAwait = /^(?:(?:export )?const (?!.*=> ).*)?\bawait\b/m
const usesProcess =
  /\bprocess\.(env|chdir|on|once|memoryUsage)\b|\b(createRequire|globalThis|setFlagsFromString)\b/

const has = (pattern) => (path) => pattern.test(readFileSync(path, 'utf8'))

// A file that starts processes is rerun if it fails. It cannot be in a group, because the group's other files would be
// rerun with it.
const needsOwnProcess = (path) =>
  has(usesProcess)(path) ||
  withHelpers(path).some((each) => has(hooks)(each) || has(topLevelAwait)(each)) ||
  startsProcesses(path)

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
      const imports = members
        .slice(at, at + filesPerGroup)
        .map((file, k) => `import '../../../${file}'\nimport '../../end-of-member.mjs?${k}'\n`)
      writeFileSync(new URL(`${folder}/${name}-${1 + at / filesPerGroup}.test.js`, root), imports.join(''))
    }
    return members.map((file) => `!${file}`)
  })
}
