/** The sample of the guide to embedding a server. */
import test from 'ava'
import { readPage, stepsOf, Walkthrough } from '../support/walkthrough.js'

test('the embedded broker of the guide passes its test, and lets the process exit', async (t) => {
  const page = readPage('docs/build/embedding.md')
  const reader = await Walkthrough.start(t)
  reader.saveScripts(page)
  const terminal = await reader.run(stepsOf(page)[0]!)
  t.is(await terminal.ended, 0, terminal.printed())
})
