/** The commands and the code sample of the README, with real processes. */
import test from 'ava'
import { readPage, stepsOf, untilPrinted, Walkthrough, type Terminal } from '../support/walkthrough.js'

const readme = readPage('README.md')
const steps = stepsOf(readme)
const isNpm = ({ command }: { command: string }): boolean => command.startsWith('npm ')

test('the npm scripts of the README exist', (t) => {
  const { scripts } = JSON.parse(readPage('package.json')) as { scripts: Record<string, string> }
  const named = [...readme.matchAll(/\bnpm (?:run ([\w:]+)|(test))/g)].map(([, run, test]) => (run ?? test)!)
  t.true(named.includes('demo') && named.includes('test'))
  t.deepEqual(
    named.filter((name) => !(name in scripts)),
    [],
  )
})

test("the README's cluster runs, and its client survives the death of its server", async (t) => {
  const reader = await Walkthrough.start(t)
  reader.saveScripts(readme)
  const terminals: Terminal[] = []
  for (const step of steps.filter((step) => !isNpm(step))) terminals.push(await reader.run(step))
  const [, , secondServer, client] = terminals as [Terminal, Terminal, Terminal, Terminal]

  await reader.run({ command: 'npx jwp tree', expected: ['2 servers'] })
  secondServer.signal('SIGKILL')
  await secondServer.ended
  await reader.run({ command: 'npx jwp pub news/later again', expected: [] })
  await untilPrinted(client, 'again')
  t.is(client.printed(), 'news/today hello\nnews/later again\n')
})
