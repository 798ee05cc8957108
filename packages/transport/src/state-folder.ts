/** The user's folder for small files that must survive a logout and a reboot, unlike those of the runtime folder. */
import { homedir } from 'node:os'
import { join } from 'node:path'

export function stateFolder(): string {
  const { JWP_RUNTIME_DIR, XDG_STATE_HOME } = process.env
  return JWP_RUNTIME_DIR || join(XDG_STATE_HOME || join(homedir(), '.local', 'state'), 'jwp')
}
