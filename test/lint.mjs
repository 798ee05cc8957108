// Runs ESLint on the whole tree, one package at a time: a single run needs 3 GB for the types of all packages.
//   node test/lint.mjs [ESLINT FLAGS]
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const eslint = fileURLToPath(new URL('bin/eslint.js', import.meta.resolve('eslint/package.json')))

const packages = readdirSync(`${root}packages`, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => `packages/${name}`)
const rest = ['.', ...packages.flatMap((folder) => ['--ignore-pattern', `${folder}/`])]

for (const part of [...packages.map((folder) => [folder]), rest]) {
  const argv = [eslint, '--max-warnings', '0', ...process.argv.slice(2), ...part]
  const { status, signal } = spawnSync(process.execPath, argv, { cwd: root, stdio: 'inherit' })
  if (status === 0) continue
  console.error(`ESLint failed in ${part[0]} (${signal ?? `exit code ${status}`})`)
  process.exitCode = 1
}
