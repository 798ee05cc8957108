import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { namedServer } from '../options/named-server.js'
import { treeOptions } from '../options/tree-options.js'
import { operatorFlags, operatorSettings } from '../options/operator-options.js'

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

  static override flags = operatorFlags(treeOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TreeCommand)
    const { runTree } = await import('../tree/run-tree.js')
    const settings = await operatorSettings(treeOptions, flags)
    await runTree({ ...settings, address: namedServer(args.address, settings) })
  }
}
