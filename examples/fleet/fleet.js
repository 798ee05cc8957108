// Prints the devices' reports, and sends commands to one or all of them:  node fleet.js localhost:3781
import { createInterface } from 'node:readline'
import { connect, NotPublished } from '@jwp/client'

const servers = process.argv.slice(2)
const connection = await connect({
  servers: servers.length > 0 ? servers : ['localhost:3781'],
  broadcasts: false,
})
const devices = new Set()

async function showReports() {
  for await (const { topic, activity } of connection.subscribe('fleet/+/report')) {
    const [, name] = topic.split('/')
    devices.add(name)
    console.log(`${name} has ${activity.celsius}°, and is to have ${activity.target}°`)
  }
}

async function tell(name, target) {
  try {
    const { activity } = await connection.request(`fleet/${name}/command`, { target }, { withinMs: 3_000 })
    console.log(`${name}: ${activity.refused ?? `yes, ${activity.target}°`}`)
  } catch (error) {
    const isSure = error instanceof NotPublished
    console.log(`${name}: ${isSure ? 'was not told' : 'no answer, but it may have heard'} (${error.message})`)
  }
}

void showReports()
console.log('Type a device and a temperature: heater-1 22, or all 18')
for await (const line of createInterface({ input: process.stdin })) {
  const [name, target] = line.trim().split(/\s+/)
  await Promise.all((name === 'all' ? [...devices] : [name]).map((each) => tell(each, Number(target))))
}
await connection.close()
