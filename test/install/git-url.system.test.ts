/** Installs the committed state of this repository from a git URL, in an empty folder. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { checkInstallation, emptyProject } from '../support/installation.js'
import { registryEnvironment } from '../support/registry.js'

const url = `git+${new URL('../../..', import.meta.url).href.replace(/\/$/, '')}`

test('npm install git+URL provides the command and the client library', async (t) => {
  t.timeout(900_000)
  const home = emptyProject(t)
  await promisify(execFile)('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', url], {
    cwd: home,
    env: registryEnvironment,
  })
  await checkInstallation(t, home)
})
