// A heater that reports its temperature and accepts commands:  node device.js heater-1 localhost:3781
import { connect } from '@jwp/client'

const [name = 'heater-1', ...servers] = process.argv.slice(2)
const connection = await connect({
  servers: servers.length > 0 ? servers : ['localhost:3781'],
  broadcasts: false,
})

let celsius = 15
let target = 20

// Reports are retained, so that later subscribers get each device's latest state.
const report = () => connection.send({ celsius, target }, { topic: `fleet/${name}/report`, retain: true })

setInterval(() => {
  if (celsius === target) return
  celsius += Math.sign(target - celsius)
  void report()
}, 1_000)
void report()

for await (const command of connection.subscribe(`fleet/${name}/command`)) {
  const wanted = command.activity.target
  const isFine = Number.isInteger(wanted) && wanted >= 5 && wanted <= 30
  if (isFine) target = wanted
  // The response goes only to the client that sent the request.
  await connection
    .respond(command, isFine ? { target } : { refused: 'a heater goes from 5° to 30°' })
    .catch((error) => console.error(error.message))
  await report()
}
