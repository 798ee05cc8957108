import { duration, toggle } from '@jwp/protocol/options'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { namesServer } from '../shared/options/named-server.js'
import { operatorOptions } from '../shared/access/operator-options.js'

export default operatorCommand({
  summary: 'Move clients and children off a server before stopping it.',
  description:
    'Clients move to other servers and children to another parent. A root steps down. The server remains a replica until it is\nstopped, and redirects new clients. If no other server has capacity, its clients stay and the command reports it.\n\nIdentify the server by name, host, host:port or local port. The operator token of a local server is found automatically. For a\nremote server, pass --operator-token and use TLS.\n\nExit codes: 0 drained (and stopped, with --exit); 1 timed out, or cannot be drained or stopped; 2 usage; 4 wrong token;\n5 server unreachable.',
  usage: 'drain <server> [--exit | --undo] [flags]',
  examples: {
    'Drain and stop a server': 'jwp drain beta --exit',
    'Return it to service': 'jwp drain beta --undo',
    'Drain a server through a load balancer':
      'jwp drain beta -rh jwp.example -rp 3780 --tls --operator-token-file operator-token',
  },
  args: {
    server: argument({ description: 'Server name, host:port or local port' }),
  },
  options: {
    exit: { flag: 'exit', kind: toggle, help: 'Stop the server once it is drained' },
    force: {
      flag: 'force',
      kind: toggle,
      help: 'With --exit: stop it although it has the only copy of pending messages',
    },
    undo: { flag: 'undo', kind: toggle, help: 'Cancel the drain and accept clients and children again' },
    withinMs: {
      flag: 'within',
      kind: duration,
      default: 60_000,
      min: 1,
      help: 'Drain timeout; draining continues in the background afterwards',
    },
    port: {
      ...operatorOptions.port,
      otherwise: 'the argument names the server',
      help: 'Port of any server; without the argument, that server is drained',
    },
    json: { flag: 'json', kind: toggle, help: 'Print each change as a line of JSON' },
  },
  async run(settings) {
    const { runDrain } = await import('../actions/drain/run-drain.js')
    if (!namesServer(settings.server, settings))
      throw CliFailure.usage('name the server to drain', 'jwp drain beta')
    await runDrain(settings)
  },
})
