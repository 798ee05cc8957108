/** Preloaded into a command to simulate a uid with no account, HOME or SHELL. */
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'

delete process.env['HOME']
delete process.env['SHELL']
const unknown = (): never => {
  throw new Error('A system error occurred: uv_os_get_passwd returned ENOENT (no such file or directory)')
}
os.userInfo = unknown
// Like the real function, prefer HOME.
os.homedir = () => process.env['HOME'] ?? unknown()
syncBuiltinESMExports()
