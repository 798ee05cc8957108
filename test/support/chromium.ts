/** A real browser for tests: Chromium as Debian has it, found on PATH, or named by JWP_CHROMIUM. */
import { execFileSync } from 'node:child_process'
import type { ExecutionContext } from 'ava'
import { chromium, type Browser } from 'playwright-core'

export const chromiumPath = (): string =>
  process.env['JWP_CHROMIUM'] ??
  execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim()

/** Starts Chromium without background network traffic, and closes it after the test. */
export async function startChromium(t: ExecutionContext): Promise<Browser> {
  const browser = await launchChromium(chromiumPath())
  t.teardown(() => browser.close())
  return browser
}

export function launchChromium(executablePath: string, moreFlags: readonly string[] = []): Promise<Browser> {
  return chromium.launch({
    executablePath,
    // Keep the throttling of hidden tabs that users' browsers have.
    ignoreDefaultArgs: [
      '--disable-background-timer-throttling',
      '--disable-backgrounding-occluded-windows',
      '--disable-renderer-backgrounding',
    ],
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      ...moreFlags,
    ],
  })
}
