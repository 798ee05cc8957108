import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { publicName } from './credentials.js'
import { jwpScript } from './paths.js'
import { proxyAddresses, type Site } from './site.js'

/** Keys and values of a configuration file. */
export type Settings = Readonly<Record<string, unknown>>

/** Runs `jwp init` with the site's CA and secrets, which the controls use too. @returns the cluster's folder */
export function initCluster(site: Site, { strict = true, ...settings }: Settings): string {
  const folder = join(site.folder, 'cluster')
  const { authority, serverSecret, operatorToken, httpToken } = site.credentials
  const supplied = {
    'ca.crt': readFileSync(authority.ca),
    'settings.yaml': stringify(settings),
    'secrets/ca.key': authority.key,
    'secrets/secret': serverSecret,
    'secrets/operator-token': operatorToken,
    'secrets/http-token': httpToken,
  }
  mkdirSync(join(folder, 'secrets'), { recursive: true })
  for (const [name, content] of Object.entries(supplied))
    writeFileSync(join(folder, name), content, { mode: 0o600 })
  const flags = [
    `--hosts=${site.servers.map(({ name }) => name).join()}`,
    `--name=${publicName}`,
    `--proxy=${proxyAddresses.nginx},${proxyAddresses.haproxy}`,
    strict ? '--strict' : '--no-strict',
  ]
  const env = { JWP_CONTEXTS_FILE: join(site.folder, 'contexts.json') }
  execFileSync(process.execPath, [jwpScript, 'init', folder, ...flags], { env, stdio: 'pipe' })
  return folder
}
