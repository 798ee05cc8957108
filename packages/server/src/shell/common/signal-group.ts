import { execFile } from 'node:child_process'

/**
 * Signals a child that leads a process group, and all that it has started. Windows has neither such groups nor signals,
 * so the child's process tree is terminated there.
 */
export function signalGroup(pid: number, signal: 'SIGTERM' | 'SIGKILL'): void {
  try {
    if (process.platform === 'win32')
      execFile('taskkill', ['/pid', String(pid), '/t', '/f'], { windowsHide: true }, () => undefined)
    else process.kill(-pid, signal)
  } catch {
    // The process has just exited.
  }
}
