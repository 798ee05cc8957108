/** Opens a URL in the user's default browser. */
import { spawn } from 'node:child_process'

const openers: Readonly<Partial<Record<NodeJS.Platform, readonly string[]>>> = {
  darwin: ['open'],
  win32: ['rundll32', 'url.dll,FileProtocolHandler'],
}

/**
 * An opener fails quickly if at all. Some run until the browser closes, so one still running after this has succeeded.
 */
const failsWithinMs = 2_000

/** Resolves to false if no browser could be started. */
export function openBrowser(address: string): Promise<boolean> {
  const [command = 'xdg-open', ...args] = openers[process.platform] ?? []
  return new Promise((resolve) => {
    const opener = spawn(command, [...args, address], { stdio: 'ignore', detached: true })
    const timer = setTimeout(() => settle(true), failsWithinMs)
    const settle = (isOpen: boolean): void => {
      clearTimeout(timer)
      resolve(isOpen)
    }
    opener.once('error', () => settle(false))
    opener.once('exit', (code) => settle(code === 0))
    opener.unref()
  })
}
