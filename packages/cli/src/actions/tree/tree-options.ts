import { defineOptions, toggle, type Options, type Settings } from '@jwp/protocol/options'
import { remoteOptions } from '@jwp/server/options'
import { operatorOptions, type Credentials } from '../../shared/access/operator-options.js'

export const treeOptions = defineOptions({
  port: {
    flag: remoteOptions.port.flag,
    singleDash: true,
    kind: remoteOptions.port.kind,
    otherwise: 'the local servers in the runtime folder',
    help: 'Port of the server used to discover the others',
  },
  host: { ...remoteOptions.host, help: operatorOptions.host.help },
  operatorToken: { ...operatorOptions.operatorToken, otherwise: 'the secret is used' },
  secret: {
    flag: remoteOptions.secret.flag,
    singleDash: true,
    kind: remoteOptions.secret.kind,
    env: remoteOptions.secret.env,
    file: 'secret-file',
    otherwise: 'from the runtime folder',
    help: 'Secret (-ms) of that server',
  },
  watch: { flag: 'watch', char: 'w', kind: toggle, help: 'Redraw continuously until Ctrl-C' },
  json: {
    flag: 'json',
    kind: toggle,
    help: 'Print server status as one JSON object (with --watch: one per change)',
  },
})

export const doctorOptions = defineOptions({
  port: treeOptions.port,
  host: treeOptions.host,
  operatorToken: treeOptions.operatorToken,
  secret: treeOptions.secret,
  json: { ...treeOptions.json, help: 'Print the findings as one JSON object' },
})

/**
 * Settings of commands that walk the cluster. `address` is `host:port`, a local port, or undefined for the servers in
 * the runtime folder.
 */
export type WalkSettings<Defined extends Options> = Settings<Defined> &
  Credentials & { readonly address: string | undefined }
