/** The commands of the production checklist, on the secure cluster of "Configuring by hand", with real processes and openssl. */
import test from 'ava'
import { blocksOf, readPage, stepsOf, Walkthrough } from '../support/walkthrough.js'

test('the production checklist gives a cluster that admits only what it allows', async (t) => {
  const reader = await Walkthrough.start(t)
  const [setup] = /^## A secure cluster$[^]*?(?=^## )/m.exec(readPage('docs/operate/by-hand.md'))!
  const page = setup + readPage('docs/operate/checklist.md')
  reader.save('jwp.yaml', blocksOf(page, 'yaml')[0]![1]!)
  /** What a shell remembers from one command to the next. */
  let settings = ''
  for (const { command, expected } of stepsOf(page)) {
    const run = async () => {
      const terminal = reader.open(`${settings}${command}`)
      return { exitCode: await terminal.ended, printed: terminal.printed() }
    }
    if (/^(umask |\w+=)/.test(command)) settings += `${command}\n`
    else if (command.endsWith(' &')) reader.open(`${settings}${command.slice(0, -2)}`)
    else {
      const { exitCode, printed } = await run()
      t.is(exitCode !== 0, /^error:|not published/.test(expected[0] ?? ''), `${command}\n${printed}`)
      for (const text of expected) t.true(printed.includes(text), `${command}\n${printed}`)
    }
  }
})
