// One of any number of workers that share a queue:  node worker.js localhost:3781
// Give them work:  jwp pub jobs/factorise 360
import { connect } from '@jwp/client'

const servers = process.argv.slice(2)
const connection = await connect({
  servers: servers.length > 0 ? servers : ['localhost:3781'],
  broadcasts: false,
})
connection.on('warning', console.log)

// Returning acknowledges the job. After three throws it goes to $dead/factorisers/jobs/factorise.
await connection.consume('jobs/factorise', { group: 'factorisers', maxAttempts: 3 }, ({ activity }) => {
  const number = Number(activity.text)
  if (!Number.isInteger(number) || number < 2 || number > 1e12) throw new Error('not a number from 2 to 1e12')
  console.log(`${number} = ${factorsOf(number).join(' × ')}`)
})
// Closing finishes the running job, and leaves the others to the remaining workers.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => connection.close())
console.log('waiting for jobs')

function factorsOf(number) {
  for (let factor = 2; factor * factor <= number; factor++)
    if (number % factor === 0) return [factor, ...factorsOf(number / factor)]
  return [number]
}
