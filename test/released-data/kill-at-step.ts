/** Preloaded into a server: sends it SIGKILL before step `KILL_AT_STEP` of a migration. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'

let stepsLeft = Number(process.env['KILL_AT_STEP'])
let isMigrating = false

function countCalls(module: object, name: string): void {
  const functions = module as Record<string, (...args: unknown[]) => unknown>
  const original = functions[name]!
  functions[name] = (...args) => {
    if (name === 'mkdirSync' && String(args[0]).endsWith('format-1.tmp')) isMigrating = true
    if (isMigrating && --stepsLeft === 0) process.kill(process.pid, 'SIGKILL')
    return original(...args)
  }
}

for (const name of ['mkdirSync', 'ftruncateSync', 'linkSync', 'renameSync', 'rmSync']) countCalls(fs, name)
// A migration calls `setImmediate` after each transaction, so this makes every transaction a step.
countCalls(timers, 'setImmediate')
syncBuiltinESMExports()
