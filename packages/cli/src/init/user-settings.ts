/** `settings.yaml`: the user's keys for every `server.yaml`. `jwp init` creates the file, and never changes it. */
import { settingsIn } from '../config/config-file.js'
import { configLimits, failureAt, readYamlFile, type YamlValue } from '../config/yaml-file.js'
import type { ClusterFolder } from './cluster-folder.js'
import type { Settings } from './settings.js'

const file = 'settings.yaml'

const introduction = `# Keys for every server.yaml, which add to the generated ones or replace them. "jwp server --help" lists them.
# After a change, run "jwp init" on this folder again, and deploy. For example:
#
# retention-age: 1h
# allow-origin: https://chat.example
`

/** The units, the health checks and the other hosts rely on these. */
const fixedKeys = [
  ...['lp', 'lh', 'rh', 'rp', 'name', 'advertise', 'peers', 'clock', 'data', 'strict'],
  ...['tls-cert', 'tls-key', 'tls-ca', 'ms', 'secret-file'],
  ...['operator-token', 'operator-token-file', 'http-token', 'http-token-file'],
]

/** @throws CliFailure that names the line */
export function userSettings(folder: ClusterFolder): Settings {
  const path = folder.pathOf(file)
  if (folder.read(file) === undefined) {
    folder.put(file, introduction)
    return {}
  }
  return readYamlFile(path, configLimits, (root) => {
    if (root.type === 'empty') return {}
    settingsIn(root, path, 'server')
    const entries = root.type === 'map' ? root.entries.filter(({ key }) => key !== '$schema') : []
    const fixed = entries.find(({ key }) => fixedKeys.includes(key))
    if (fixed !== undefined)
      throw failureAt(path, fixed.line, `${fixed.key} is set by jwp init`, 'remove this key')
    return Object.fromEntries(entries.map(({ key, value }) => [key, plain(value)]))
  })
}

/** The user's host names add to the generated ones, without which the proxies would be refused. */
export function withUserSettings(generated: Settings, own: Settings): Settings {
  const hosts = [generated, own].flatMap(
    (each) => (each['allow-host'] as string | string[] | undefined) ?? [],
  )
  return { ...generated, ...own, ...(hosts.length > 0 && { 'allow-host': hosts }) }
}

const plain = (value: YamlValue): unknown =>
  value.type === 'list' ? value.items.map(plain) : value.type === 'text' ? value.text : null
