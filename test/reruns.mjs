// Decides which failed test files are rerun. Tests that start real processes can fail merely because the machine is
// busy, so they get a second run. Any other failure is a bug, which a rerun could hide.
import { existsSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

const simulatorTests = /[\\/]packages[\\/]simulator[\\/]/
const importLines = /^(?:import|(?:import|export)\b.*? from) ['"]([^'"]+)['"]/gm
const launchers = /^(node:child_process|playwright-core)$|\/(subprocess|(check|etcd|jwp)-process)\.js$/

const importsOf = (file) => [...readFileSync(file, 'utf8').matchAll(importLines)].map(([, name]) => name)

/** The file, and the test helpers that it imports directly or indirectly. */
export function withHelpers(file) {
  const files = new Set([file].filter(existsSync))
  for (const each of files)
    for (const name of importsOf(each)) {
      const path = resolve(dirname(each), name)
      if (name.startsWith('.') && existsSync(path)) files.add(path)
    }
  return [...files]
}

/** Whether the file or one of its helpers imports something that starts processes. */
export const startsProcesses = (file) =>
  withHelpers(file).some((each) => importsOf(each).some((name) => launchers.test(name)))

/** @param file the absolute path of a compiled test file */
export const mayRerun = (file) =>
  !simulatorTests.test(file) && startsProcesses(file) && !importsOf(file).includes('fast-check')
