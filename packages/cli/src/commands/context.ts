import { text, toggle, type Option } from '@jwp/protocol/options'
import type { Context } from '../shared/context/context-file.js'
import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { loginOptions, portOption } from '../shared/options/login-options.js'

const file = (flag: string, help: string): Option<string> => ({
  flag,
  kind: text('<file>'),
  otherwise: 'none',
  help,
})

const saved = {
  host: { ...loginOptions.host, help: 'Host of any server, or of a load balancer' },
  port: { ...portOption.port, help: 'Its port' },
  tls: loginOptions.tls,
  tlsCaFile: loginOptions.tlsCaFile,
  tlsCertFile: { ...loginOptions.tlsCertFile, help: 'Certificate to present (PEM)' },
  tlsKeyFile: { ...loginOptions.tlsKeyFile, help: 'Its private key (PEM)' },
  operatorTokenFile: file('operator-token-file', 'File with the operator token'),
  as: { flag: 'as', kind: text('<name>'), otherwise: 'your OS user name', help: 'Name for the audit log' },
  username: { ...loginOptions.username, help: 'User of pub, sub, get, history and client' },
  secretFile: { ...file('secret-file', "File with that user's password"), needs: ['u'] },
  tokenFile: { ...file('token-file', 'File with a token to log in with'), excludes: ['secret-file'] },
} as const

export default defineCommand({
  summary: 'Save the address and credentials of a cluster under a name.',
  description:
    'A context supplies its flags to every command that talks to a cluster. Flags and variables override them. "use" selects the\ncontext for later commands; --context or JWP_CONTEXT selects one for a single command or shell. The built-in context "local"\nhas no flags. Adding an existing name replaces that context.\n\nSecrets stay in their files: only their paths are saved, in ~/.config/jwp/contexts.json, or in JWP_CONTEXTS_FILE.\n\nExit codes: 0 done; 1 cannot save; 2 usage.',
  usage: 'context [list] | context add <name> [flags] | context use|remove <name>',
  examples: {
    'Save a cluster behind a load balancer':
      'jwp context add prod -rh jwp.example -rp 3780 --tls-ca ca.crt --operator-token-file operator-token',
    'Use it from now on': 'jwp context use prod',
    'Return to the servers on this machine': 'jwp context use local',
  },
  args: {
    action: argument({ default: 'list', description: 'list, add, use or remove' }),
    name: argument({ description: 'Name of the context' }),
  },
  options: { ...saved, json: { flag: 'json', kind: toggle, help: 'With list: print one JSON object' } },
  async run({ action, name, json }, { flags }) {
    const { runContext } = await import('../actions/context/run-context.js')
    const values = Object.values<Option>(saved).map(({ flag }) => [flag, (flags as Context)[flag]] as const)
    const given = Object.fromEntries(values.filter(([, value]) => (value ?? false) !== false)) as Context
    await runContext({ action, name, json, given })
  },
})
