// What happened in each test file, from ava's events. Its text report does not say reliably which file has failed.
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { stripVTControlCharacters } from 'node:util'

const maxErrorLines = 12

/** Events that fail a file outside its tests. */
const troubles = {
  'internal-error': 'internal error of ava',
  'missing-ava-import': 'the file does not import ava',
  'process-exit': 'process.exit() was called',
  'shared-worker-error': 'error in a shared worker',
  'uncaught-exception': 'uncaught exception',
  'unhandled-rejection': 'unhandled rejection',
  'worker-failed': 'the test process died',
}

function describeError({ err, stack, signal, nonZeroExitCode }) {
  if (err === undefined) return stack ?? signal ?? (nonZeroExitCode ? `exit code ${nonZeroExitCode}` : '')
  const { message, formattedDetails = [], formattedError } = err
  const details = formattedDetails.flatMap(({ label, formatted }) => [label, formatted])
  const text = [message, formattedError, ...details].filter(Boolean).join('\n')
  const lines = stripVTControlCharacters(text).split('\n').filter(Boolean).slice(0, maxErrorLines)
  const frame = err.stack?.match(/(?<=^ +)at (?!.*(node_modules|node:)).*/m)?.[0]
  return [...lines, ...(frame ? [frame] : [])].join('\n')
}

function resultsIn(event) {
  const { type, testFile: file = '', title } = event
  if (type === 'test-passed') return [{ file, result: 'passed' }]
  if (type === 'selected-test' && event.skip) return [{ file, result: 'skipped' }]
  if (type === 'test-failed' || type === 'hook-failed' || type in troubles)
    return [{ file, result: 'failed', title: troubles[type] ?? title, error: describeError(event) }]
  if (type !== 'timeout') return []
  return [...event.pendingTests].flatMap(([file, titles]) =>
    (titles.size > 0 ? [...titles] : ['the test process did not exit']).map((title) => ({
      file,
      result: 'failed',
      title,
      error: `no test ended for ${event.period / 1_000} s`,
    })),
  )
}

/** Runs in ava's process, and appends each result to the file at `path`. */
export async function recordOutcomes(events, path) {
  const record = (result) => appendFileSync(path, `${JSON.stringify(result)}\n`)
  const failedFiles = new Set()
  let stats
  for await (const event of events) {
    if (event.type === 'stats') stats = event.stats
    for (const result of resultsIn(event)) {
      if (result.result === 'failed') failedFiles.add(result.file)
      record(result)
    }
  }
  // ava emits no event for files without tests, or with tests that never end.
  for (const [file, { declaredTests, remainingTests }] of stats?.byFile ?? []) {
    if (failedFiles.has(file) || (declaredTests > 0 && remainingTests === 0)) continue
    const title = declaredTests === 0 ? 'the file has no tests' : 'some tests never ended'
    record({ file, result: 'failed', title, error: '' })
  }
}

/** @returns for each file, `{ passed, skipped, failures: [{ title, error }] }`; the file '' stands for ava itself */
export function readOutcomes(path) {
  const outcomes = new Map()
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []
  for (const line of lines) {
    const { file, result, ...failure } = JSON.parse(line)
    if (!outcomes.has(file)) outcomes.set(file, { passed: 0, skipped: 0, failures: [] })
    if (result === 'failed') outcomes.get(file).failures.push(failure)
    else outcomes.get(file)[result] += 1
  }
  return outcomes
}
