import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { namedServer } from '../shared/options/named-server.js'
import { treeOptions } from '../actions/tree/tree-options.js'
import { operatorTlsOptions, readCredentials } from '../shared/access/operator-options.js'
import { flagsFrom } from '../shared/flags/flags-from.js'

export default defineCommand({
  summary: "Show the cluster topology and each server's status.",
  description:
    "Queries one server and discovers the rest from it. Without an address, it finds local servers in the runtime folder.\nFor a remote cluster, pass the operator token, which works through any one server or a load balancer. With a server's secret\n(-s) instead, the command connects to each server.\n\nExit codes: 0 done; 2 usage; 4 wrong secret; 5 no server found.",
  usage: 'tree [<host:port> | [-rh <host>] -rp <port>] [--watch] [--json] [flags]',
  examples: {
    'Show the local cluster': 'jwp tree',
    'Watch for changes': 'jwp tree --watch',
    'Show a remote cluster': 'JWP_PARENT_SECRET=aaa jwp tree alpha.lan:3781',
    'Print as JSON': `jwp tree --json | jq '.servers[].port'`,
  },
  args: {
    address: argument({ description: 'Any server of the cluster: host:port or a local port' }),
  },
  options: treeOptions,
  flags: flagsFrom(operatorTlsOptions),
  context: 'operator',
  async run(settings, { flags }) {
    const { runTree } = await import('../actions/tree/run-tree.js')
    await runTree({
      ...settings,
      ...(await readCredentials(treeOptions, flags)),
      address: namedServer(settings.address, settings),
    })
  },
})
