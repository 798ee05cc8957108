/** The commands and the code sample of the quickstart, with real processes, curl and pgrep. */
import test from 'ava'
import { readPage, stepsOf, untilPrinted, Walkthrough, type Terminal } from '../support/walkthrough.js'

test('the quickstart works, and its subscriber survives a restart and a failover', async (t) => {
  const page = readPage('docs/start/quickstart.md')
  const reader = await Walkthrough.start(t)
  reader.saveScripts(page)
  const subscribers: Terminal[] = []
  for (const step of stepsOf(page)) {
    const terminal = await reader.run(step)
    if (step.command === 'node inbox.mjs' && subscribers.push(terminal) === 1) {
      terminal.signal('SIGINT')
      t.is(await terminal.ended, 0)
    }
  }
  await untilPrinted(subscribers[1]!, 'one chair')
  t.is(subscribers[1]!.printed(), 'subscribed\norders/new two lamps\norders/new one chair\n')
})
