/** `npm run reference [-- KEY=VALUE...]` runs the deployment until a signal. The arguments go into server.yaml. */
import { parse } from 'yaml'
import { JwpDeployment } from './deployment.js'
import { serveFaultCommand } from './fault-command.js'
import { instructionsFor } from './instructions.js'

function settingOf(argument: string): [string, unknown] {
  const [, key, value] = /^(\w[\w-]*)=(.+)$/.exec(argument) ?? []
  if (key !== undefined && value !== undefined) return [key, parse(value)]
  console.error(
    'usage: npm run reference [-- KEY=VALUE...], with keys of server.yaml such as retention-age=5s',
  )
  process.exit(2)
}

const deployment = new JwpDeployment(Object.fromEntries(process.argv.slice(2).map(settingOf)))
const interrupted = new Promise((resolve) => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, resolve)
})

async function start(): Promise<void> {
  await deployment.start()
  await serveFaultCommand(deployment)
  console.log(instructionsFor(deployment.site))
}

try {
  await Promise.race([start(), interrupted])
  await interrupted
} catch (error) {
  console.error(`error: ${(error as Error).message}`)
  process.exitCode = 1
}
await deployment.site.stop()
process.exit()
