/** A client host with Chromium, whose one tab shows a chat. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import type { Browser } from 'playwright-core'
import { chromiumPath, launchChromium } from '../../chromium.js'
import { HideableTabs, type HideableTab } from '../../hideable-tabs.js'
import { publicName } from '../credentials.js'
import type { Host } from '../host.js'
import type { Chat } from './chats.js'

/** What a chat's page records. The times are the page's own. */
export interface PageRecord {
  /** When each attempt to connect began. */
  readonly dials: number[]
  readonly connections: number
  readonly got: { readonly n: number; readonly length: number; readonly atMs: number }[]
}

const url = `https://${publicName}/healthz`

export class Phone {
  private constructor(
    readonly host: Host,
    readonly tab: HideableTab,
    private readonly tabs: HideableTabs,
    private readonly browser: Browser,
  ) {}

  /** Boots a further client host, and waits until its page has connected. */
  static async open(
    chat: Pick<Chat, 'site' | 'pageScript'>,
    name: string,
    chromiumFlags: readonly string[] = [],
  ): Promise<Phone> {
    const host = await chat.site.addClientHost(name)
    const script = join(host.folder, 'chromium')
    writeFileSync(script, `#!/bin/sh\nexec '${host.folder}/run' '${chromiumPath()}' "$@"\n`, { mode: 0o700 })
    // Chromium has no flag for a further CA. The host reaches nothing but the deployment.
    const flags = ['--ignore-certificate-errors', '--no-proxy-server', ...chromiumFlags]
    const browser = await launchChromium(script, flags)
    try {
      const tabs = await HideableTabs.in(browser)
      const tab = await tabs.open(url)
      await eventually('the page has loaded', () => tab.evaluate(`location.href === '${url}'`))
      await tab.evaluate(`(async () => {
        globalThis.record = { dials: [], connections: 0, got: [] }
        globalThis.receive = ({ n, text }) => record.got.push({ n, length: text.length, atMs: performance.now() })
        ${chat.pageScript}
      })()`)
      return new Phone(host, tab, tabs, browser)
    } catch (error) {
      await browser.close()
      throw error
    }
  }

  async record(): Promise<PageRecord> {
    return (await this.tab.evaluate('record')) as PageRecord
  }

  async nowMs(): Promise<number> {
    return (await this.tab.evaluate('performance.now()')) as number
  }

  /** Waits until an expression holds in the page, and resolves with the page's record. */
  async until(expression: string, limitMs = 120_000): Promise<PageRecord> {
    const holds = async (): Promise<boolean> => (await this.tab.evaluate(expression)) === true
    await eventually(`in the page, ${expression}`, holds, limitMs, 100)
    return this.record()
  }

  /** Sends a message of this many random characters, and resolves with the time until it is acknowledged. */
  async upload(length: number): Promise<number> {
    return (await this.tab.evaluate(`(async () => {
      const text = Array.from({ length: ${length} }, () => Math.floor(Math.random() * 36).toString(36)).join('')
      const startMs = performance.now()
      await send({ text })
      return performance.now() - startMs
    })()`)) as number
  }

  /** Puts another tab in front. */
  async hide(): Promise<void> {
    await this.tabs.open('about:blank')
    await this.until("document.visibilityState === 'hidden'")
  }

  /** The bytes of all IP packets that the host has received. */
  receivedBytes(): number {
    return Number(/eth0:\s*(\d+)/.exec(readFileSync(`/proc/${this.host.pid}/net/dev`, 'utf8'))![1])
  }

  /** The TCP segments with data on the busiest connection, in both directions. While idle, each is one frame. */
  async dataSegments(): Promise<number> {
    const sockets = (await this.host.run(['ss', '-HOtni', 'state', 'established'])).trim().split('\n')
    const segmentsOf = (socket: string): number =>
      [...socket.matchAll(/data_segs_(?:in|out):(\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0)
    return Math.max(...sockets.map(segmentsOf))
  }

  close(): Promise<void> {
    return this.browser.close()
  }
}
