// Decides which failed test files are rerun. Tests that start real processes can fail merely because the machine is
// busy, so they get a second run. Any other failure is a bug, which a rerun could hide.
import { existsSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

const simulatorTests = /[\\/]packages[\\/]simulator[\\/]/
const importLines = /^(?:import|(?:import|export)\b.*? from) ['"]([^'"]+)['"]/gm
const launchers = /^(node:child_process|playwright-core)$|\/(subprocess|(check|etcd|jwp)-process)\.js$/

const importsOf = (file) => [...readFileSync(file, 'utf8').matchAll(importLines)].map(([, name]) => name)

/** Whether the file, or a test helper that it imports, imports something that starts processes. */
export function startsProcesses(file, seen = new Set()) {
  if (seen.has(file) || !existsSync(file)) return false
  seen.add(file)
  return importsOf(file).some(
    (name) =>
      launchers.test(name) || (name.startsWith('.') && startsProcesses(resolve(dirname(file), name), seen)),
  )
}

/** @param file the absolute path of a compiled test file */
export const mayRerun = (file) =>
  !simulatorTests.test(file) && startsProcesses(file) && !importsOf(file).includes('fast-check')
