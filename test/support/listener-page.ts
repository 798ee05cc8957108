/** A browser page that publishes and records messages, and an equivalent client in Node for comparison. */
import { fileURLToPath } from 'node:url'
import { connect, type Connection } from '@jwp/client'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import type { BrowserContext } from 'playwright-core'

const file = fileURLToPath(new URL('../../support/listener-page.html', import.meta.url))
/** Server flags that serve the listener page. */
export const pageFlags = ['--page', file]
export const addressOfPage = (port: number): string => `http://localhost:${port}/`

interface Tab {
  evaluate(script: string): Promise<unknown>
}

export class ListenerPage {
  readonly #tab: Tab

  private constructor(tab: Tab) {
    this.#tab = tab
  }

  /** @param options of `connect` */
  static async open(context: BrowserContext, port: number, options = {}): Promise<ListenerPage> {
    const page = await context.newPage()
    await page.goto(addressOfPage(port))
    return ListenerPage.in(page, options)
  }

  /** Connects from a tab that already shows the page. */
  static async in(tab: Tab, options = {}): Promise<ListenerPage> {
    await eventually('the page is there', async () =>
      (await tab.evaluate('window.join !== undefined')) === true ? true : undefined,
    )
    const listener = new ListenerPage(tab)
    await listener.run(`join(${JSON.stringify(options)})`)
    return listener
  }

  run(script: string): Promise<unknown> {
    return this.#tab.evaluate(script)
  }

  /** Resolves when all is acknowledged. */
  publish(count: number, everyMs: number): Promise<unknown> {
    return this.run(`publish(${count}, ${everyMs})`)
  }

  got(): Promise<string[]> {
    return this.#tab.evaluate('got') as Promise<string[]>
  }

  events(): Promise<string[]> {
    return this.#tab.evaluate('events') as Promise<string[]>
  }

  async untilEvent(name: string): Promise<void> {
    await eventually(`the page is told: ${name}`, async () =>
      (await this.events()).some((event) => event.startsWith(name)) ? true : undefined,
    )
  }
}

export class ListenerInNode {
  readonly got: string[] = []
  private constructor(readonly connection: Connection) {
    connection.on('broadcast', ({ publisher, n }) => this.got.push(`${publisher} ${n}`))
  }

  static async join(t: ExecutionContext, ...ports: number[]): Promise<ListenerInNode> {
    const connection = await connect({ servers: ports.map((port) => `localhost:${port}`) })
    t.teardown(() => connection.close({ now: true }))
    return new ListenerInNode(connection)
  }

  async publish(count: number, everyMs: number): Promise<void> {
    const sent: Promise<unknown>[] = []
    for (let i = 0; i < count; i++) {
      sent.push(this.connection.send({ i }))
      await new Promise((resolve) => setTimeout(resolve, everyMs))
    }
    await Promise.all(sent)
  }
}

/** Asserts that all listeners received the same `count` messages, once each and in the same order. */
export async function allGot(
  t: ExecutionContext,
  count: number,
  ...listeners: (ListenerPage | ListenerInNode)[]
): Promise<void> {
  const lists = (): Promise<string[][]> =>
    Promise.all(
      listeners.map((each) => (each instanceof ListenerPage ? each.got() : Promise.resolve(each.got))),
    )
  await eventually(
    `each has ${count}`,
    async () => ((await lists()).every(({ length }) => length >= count) ? true : undefined),
    60_000,
  )
  const [first, ...others] = await lists()
  t.is(first!.length, count)
  t.is(new Set(first).size, count)
  for (const other of others) t.deepEqual(other, first)
}
