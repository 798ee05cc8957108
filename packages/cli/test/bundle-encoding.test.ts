import test from 'ava'
import { runJwp } from './support/run-jwp.js'

test('a regular expression with a non-ASCII character, as for list options, works in the bundle', async (t) => {
  const { stdout, stderr } = await runJwp(['config', 'check', '-'], { input: 'allow-host: [a.lan, b.lan]\n' })
  t.regex(stdout, /^allow-host .* a\.lan,b\.lan$/m, stderr)
})
