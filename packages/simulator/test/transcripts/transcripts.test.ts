/**
 * Golden-file tests of failover and recovery. After an intended change of behaviour, run
 * `UPDATE_TRANSCRIPTS=1 npx ava packages/simulator/test/dist/transcripts`
 * and review the diff: an unexpected change may be a bug.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import test from 'ava'
import { runScript } from '../support/run-script.js'
import { formatTranscript, parseTranscript } from '../support/transcript-script.js'

// Compiled tests run from test/dist/transcripts; the texts stay with their sources.
const folder = new URL('../../transcripts/', import.meta.url)
const isUpdating = process.env['UPDATE_TRANSCRIPTS'] === '1'

for (const file of readdirSync(folder)
  .filter((name) => name.endsWith('.txt'))
  .sort()) {
  const title = file.replace(/\.txt$/, '').replaceAll('-', ' ')
  test(title, (t) => {
    const { script, commands, story } = parseTranscript(readFileSync(new URL(file, folder), 'utf8'))
    const played = runScript(commands)
    // Checked even when updating: no guarantee is violated, and the cluster converges.
    t.deepEqual(played.wrong, [])
    if (isUpdating) writeFileSync(new URL(file, folder), formatTranscript(script, played.text))
    else t.is(played.text, story)
  })
}
