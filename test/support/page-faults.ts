/** Collects a page's runtime errors and accessibility violations. */
import { createRequire } from 'node:module'
import type { BrowserContext, Page } from 'playwright-core'

const axe = createRequire(import.meta.url).resolve('axe-core')

/** Adds requests outside `home`, exceptions and console messages (such as CSP violations) to `faults`. */
export function watchFaults(context: BrowserContext, home: string, faults: string[]): void {
  context.on('weberror', (error) => faults.push(String(error.error())))
  context.on('console', (message) => faults.push(message.text()))
  context.on('request', (request) => {
    if (!request.url().startsWith(home) && !request.url().startsWith('data:'))
      faults.push(`asks for ${request.url()}`)
  })
}

/** Runs axe on the page. The context needs `bypassCSP`, because axe is an injected script. */
export async function axeFaults(page: Page): Promise<string[]> {
  await page.addScriptTag({ path: axe })
  return page.evaluate<string[]>(
    `axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21aa', 'wcag22aa', 'best-practice'] })
      .then(({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0].html + ' ' + nodes[0].failureSummary))`,
  )
}
