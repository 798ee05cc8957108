/**
 * Tabs that are really hidden when another is in front: their timers are throttled, and the browser may freeze them.
 * Playwright makes all its pages appear visible, so these tabs are created directly over CDP.
 */
import type { Browser, CDPSession } from 'playwright-core'

interface Answer {
  readonly id: number
  readonly result?: { readonly result?: { readonly value?: unknown }; readonly exceptionDetails?: unknown }
}

export class HideableTabs {
  readonly #session: CDPSession
  readonly #contextId: string
  readonly #waiting = new Map<number, (answer: Answer) => void>()
  #lastId = 0

  private constructor(session: CDPSession, contextId: string) {
    this.#session = session
    this.#contextId = contextId
    session.on('Target.receivedMessageFromTarget', ({ message }) => {
      const answer = JSON.parse(message) as Answer
      this.#waiting.get(answer.id)?.(answer)
      this.#waiting.delete(answer.id)
    })
  }

  static async in(browser: Browser): Promise<HideableTabs> {
    const session = await browser.newBrowserCDPSession()
    const { browserContextId } = await session.send('Target.createBrowserContext')
    return new HideableTabs(session, browserContextId)
  }

  /** Opens a tab in the foreground. */
  async open(url: string): Promise<HideableTab> {
    const { targetId } = await this.#session.send('Target.createTarget', {
      url,
      browserContextId: this.#contextId,
    })
    const { sessionId } = await this.#session.send('Target.attachToTarget', { targetId, flatten: false })
    return new HideableTab(
      (method, params) => this.#ask(sessionId, method, params),
      async () => {
        await this.#session.send('Target.activateTarget', { targetId })
      },
    )
  }

  async #ask(sessionId: string, method: string, params: object): Promise<Answer> {
    const id = ++this.#lastId
    const answer = new Promise<Answer>((resolve) => this.#waiting.set(id, resolve))
    await this.#session.send('Target.sendMessageToTarget', {
      sessionId,
      message: JSON.stringify({ id, method, params }),
    })
    return answer
  }
}

export class HideableTab {
  constructor(
    readonly ask: (method: string, params: object) => Promise<Answer>,
    readonly toFront: () => Promise<void>,
  ) {}

  async evaluate(expression: string): Promise<unknown> {
    const { result } = await this.ask('Runtime.evaluate', {
      expression,
      returnByValue: true,
      awaitPromise: true,
    })
    if (result?.exceptionDetails !== undefined) throw new Error(JSON.stringify(result.exceptionDetails))
    return result?.result?.value
  }

  /** Freezes the tab, as browsers do after it has long been hidden. It wakes when brought to the front. */
  async freeze(): Promise<void> {
    await this.ask('Page.setWebLifecycleState', { state: 'frozen' })
  }
}
