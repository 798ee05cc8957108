/** Preloaded into a server: its asynchronous writes do not complete while the file named by HANG_FILE exists. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const write = fs.write as (...parameters: unknown[]) => void

function writeUnlessHanging(...parameters: unknown[]): void {
  if (fs.existsSync(process.env['HANG_FILE']!)) setTimeout(writeUnlessHanging, 20, ...parameters)
  else write(...parameters)
}

Object.assign(fs, { write: writeUnlessHanging })
syncBuiltinESMExports()
