import test from 'ava'
import { execFileSync } from 'node:child_process'

test('the browser build can be imported without a page', (t) => {
  const program = "const { connect } = await import('@jwp/client'); console.log(typeof connect)"
  const output = execFileSync(process.execPath, [
    '--conditions=browser',
    '--input-type=module',
    '-e',
    program,
  ])
  t.is(String(output), 'function\n')
})
