/** jwp must use its bundle only while it is up to date, or it would silently run old code. */
import test, { type ExecutionContext } from 'ava'
import { cpSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const bin = fileURLToPath(new URL('../../bin', import.meta.url))
const stamp = '../dist/tsconfig.tsbuildinfo'
const writtenMs = 1_700_000_000_250

/** Creates a package whose bundle was built from compiler output last modified at `writtenMs`. */
function packageIn(t: ExecutionContext): {
  isBundleNew: () => boolean
  compile: (atMs: number) => void
  clean: () => void
} {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-bundle-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  cpSync(bin, join(folder, 'bin'), { recursive: true })
  for (const name of ['bundle', 'dist']) mkdirSync(join(folder, name))
  writeFileSync(join(folder, 'bundle/made-from.json'), JSON.stringify({ [stamp]: writtenMs }))
  const { isBundleNew } = createRequire(import.meta.url)(join(folder, 'bin/bundle.js')) as {
    isBundleNew: () => boolean
  }
  const compile = (atMs: number): void => {
    const file = join(folder, 'bin', stamp)
    writeFileSync(file, '')
    utimesSync(file, atMs / 1000, atMs / 1000)
  }
  const clean = (): void => rmSync(join(folder, 'bundle'), { recursive: true })
  return { isBundleNew, compile, clean }
}

test('the CLI bundle counts as up to date in an installed package, which has no compiler build-info files', (t) => {
  t.true(packageIn(t).isBundleNew())
})

test('a missing bundle is not up to date', (t) => {
  const { isBundleNew, clean } = packageIn(t)
  clean()
  t.false(isBundleNew())
})

test("a checkout's bundle is up to date until the compiler writes again", (t) => {
  const { isBundleNew, compile } = packageIn(t)
  compile(writtenMs)
  t.true(isBundleNew())
  compile(writtenMs + 1)
  t.false(isBundleNew())
})

test('the CLI bundle is stale if a compiler build-info file is older than at bundling time, as in a copied checkout', (t) => {
  const { isBundleNew, compile } = packageIn(t)
  compile(writtenMs - 60_000)
  t.false(isBundleNew())
})
