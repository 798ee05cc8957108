/** The script FOLDER/fault, with which another shell injects faults into a running deployment. */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { JwpDeployment } from './deployment.js'
import { injectFault } from './faults.js'

export async function serveFaultCommand(deployment: JwpDeployment): Promise<Server> {
  const { folder } = deployment.site
  const socket = join(folder, 'fault.socket')
  const server = createServer((request, response) => {
    text(request)
      .then((line) => injectFault(deployment, line.split(' ')))
      .then(
        () => response.end(),
        (error: Error) => response.writeHead(400).end(`${error.message}\n`),
      )
  })
  await once(server.listen(socket), 'listening')
  const curl = `curl --silent --fail-with-body --noproxy '*' --unix-socket '${socket}'`
  const script = `#!/bin/sh\nexec ${curl} --data-raw "$*" http://localhost/\n`
  writeFileSync(join(folder, 'fault'), script, { mode: 0o700 })
  return server
}
