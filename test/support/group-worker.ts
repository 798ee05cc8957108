/** A worker process that prints each attempt at a job: `group-worker.js PORT PASSWORD`. */
import { writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@jwp/client'

const [port, secret] = process.argv.slice(2) as [string, string]
const connection = await connect({ servers: [`localhost:${port}`], username: 'worker', secret })
const options = { group: 'workers', concurrency: 4, backoffMs: 20 }
await connection.consume('jobs/#', options, async ({ activity, attempt }) => {
  const { n, does } = activity as { n: number; does?: string }
  // Unbuffered, so that a killed worker has reported all that it did.
  writeSync(1, `started ${n} ${attempt}\n`)
  if (does === 'kill') process.kill(process.pid, 'SIGKILL')
  await sleep(10)
  if (does === 'fail' || (does === 'fail-once' && attempt === 1)) throw new Error('failed on purpose')
  writeSync(1, `done ${n} ${attempt}\n`)
})
writeSync(1, 'joined\n')
