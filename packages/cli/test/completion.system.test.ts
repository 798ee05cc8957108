/** Shell completion for `jwp`, tested in a real bash. */
import { execFileSync } from 'node:child_process'
import test from 'ava'
import { runJwp } from './support/run-jwp.js'

test('bash completes commands, flags and choices', async (t) => {
  const { stdout: script, exitCode } = await runJwp(['completion', 'bash'])
  t.is(exitCode, 0)
  const offered = (...words: string[]): string[] => {
    const ask = `COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _jwp; echo "\${COMPREPLY[*]}"`
    const answer = execFileSync('bash', ['-c', `${script}\n${ask}`, 'bash', ...words], { encoding: 'utf8' })
    return answer.split(/\s+/).filter((word) => word !== '')
  }
  t.deepEqual(offered('jwp', 'se'), ['server', 'sessions'])
  t.deepEqual(offered('jwp', 'server', '-l'), ['-lp', '-lh'])
  t.deepEqual(offered('jwp', 'server', '--retention-'), ['--retention-age', '--retention-bytes'])
  t.deepEqual(offered('jwp', 'users', 'k'), ['kick'])
  t.deepEqual(offered('jwp', 'users', '--al'), ['--all'])
  t.deepEqual(offered('jwp', 'access', 'deny', ''), ['publish', 'subscribe', 'group'])
  t.deepEqual(offered('jwp', 'completion', 'z'), ['zsh'])
  t.deepEqual(offered('jwp', 'sim', '--faults', 'p'), ['processes', 'people', 'phones'])
  t.deepEqual(offered('jwp', 'server', '--data', ''), [], 'files, which bash knows itself')
})

test('jwp completion supports zsh and fish, and rejects other shells', async (t) => {
  t.regex((await runJwp(['completion', 'zsh'])).stdout, /bashcompinit/)
  t.regex(
    (await runJwp(['completion', 'fish'])).stdout,
    /^complete -c jwp -n __fish_use_subcommand -f -a up /m,
  )
  t.is((await runJwp(['completion', 'csh'])).exitCode, 2)
})
