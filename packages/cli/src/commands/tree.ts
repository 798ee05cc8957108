import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { namedServer } from '../options/named-server.js'
import { tlsOptions } from '../options/tls-options.js'
import { treeOptions } from '../options/tree-options.js'

export default class TreeCommand extends Command {
  static override summary = "Show the cluster topology and each server's status."

  static override description = prose(
    "Queries one server and discovers the rest from it. Without an address, it finds local servers in the keyring. For a remote\nserver, pass its secret (-ms) with -s; the other servers' secrets are discovered automatically.\n\nExit codes: 0 done; 2 usage; 4 wrong secret; 5 no server found.",
  )

  static override usage = 'tree [<host:port> | [-rh <host>] -rp <port>] [-s <secret>] [--watch] [--json]'

  static override examples = [
    { description: 'Show the local cluster', command: 'jwp tree' },
    { description: 'Watch for changes', command: 'jwp tree --watch' },
    { description: 'Show a remote cluster', command: 'JWP_PARENT_SECRET=aaa jwp tree alpha.lan:3781' },
    { description: 'Print as JSON', command: `jwp tree --json | jq '.servers[].port'` },
  ]

  static override args = {
    address: argument({ description: 'Any server of the cluster: host:port or a local port' }),
  }

  static override flags = { ...flagsFrom(treeOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TreeCommand)
    const { host, port, ...settings } = settingsOf(treeOptions, flags)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runTree } = await import('../tree/run-tree.js')
    await runTree({
      ...settings,
      address: namedServer(args.address, { host, port }),
      secret: givenSecret(treeOptions.secret, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
