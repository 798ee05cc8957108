// Runs ESLint on the whole tree, in one process per package: a single run needs 3 GB for the types of all packages.
//   node test/lint.mjs [ESLINT FLAGS]
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const eslint = fileURLToPath(new URL('bin/eslint.js', import.meta.resolve('eslint/package.json')))

const packages = readdirSync(`${root}packages`, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => `packages/${name}`)
const rest = ['.', ...packages.flatMap((folder) => ['--ignore-pattern', `${folder}/`])]

const parts = [rest, ...packages.map((folder) => [folder]).reverse()]

/** The memory to allow for each ESLint process: more than twice the peak use of the largest one. */
const bytesPerProcess = 3 * 2 ** 30
const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity)
const processes = Math.max(1, Math.min(availableParallelism(), Math.floor(memoryBytes / bytesPerProcess)))

async function lintRemainingParts() {
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    const argv = [eslint, '--max-warnings', '0', ...process.argv.slice(2), ...part]
    const [status, signal] = await once(
      spawn(process.execPath, argv, { cwd: root, stdio: 'inherit' }),
      'close',
    )
    if (status === 0) continue
    console.error(`ESLint failed in ${part[0]} (${signal ?? `exit code ${status}`})`)
    process.exitCode = 1
  }
}

await Promise.all(Array.from({ length: processes }, lintRemainingParts))
