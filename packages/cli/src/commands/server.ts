import { defineCommand } from '../shared/flags/define-command.js'
import { serverFlags } from '../shared/flags/server-flags.js'

export default defineCommand({
  summary: 'Start a server, in a new cluster or joining an existing one.',
  description:
    "The first server starts a new cluster. Others join through any member: pass its port as -rp and, if it is remote, its host as\n-rh. A joining server authenticates with that member's secret (-s), which is found automatically on the same host. If its\nparent fails, a server reattaches automatically.\n\nWithout --data, state is in memory only: an acknowledged message survives while any server that holds it is running. With\n--data, the log, users and sessions survive a restart, even of the whole cluster. Give each server its own directory on a\nlocal disk. A server shuts down gracefully when its disk is full.\n\nSIGTERM or Ctrl-C shuts down gracefully and redirects children and clients. A second Ctrl-C exits immediately. SIGHUP\nreloads --config, certificates, tokens and --limits-file, and reopens --log-file.\n\nFlags take one dash or two. They override variables, which override --config. Secrets passed as flags (-ms, -s) are visible in the process list; prefer the environment\n(JWP_SECRET, JWP_PARENT_SECRET) or files (--secret-file, --parent-secret-file).\n\nExit codes: 0 graceful shutdown; 1 failed (unusable data directory, disk full); 2 usage; 3 cannot listen;\n4 rejected (wrong secret, name taken, incompatible protocol version); 5 server unreachable.",
  usage: 'server -lp <port> [-rp <port>] [-rh <host>] [-s <secret>] [-ms <secret>] [flags]',
  examples: {
    'Start a new cluster (with a clock on localhost:3779)': 'jwp server -lp 3781 -ms aaa',
    'Join it from the same machine': 'jwp server -lp 3782 -rp 3781 -ms bbb',
    'Take the settings from a file': 'jwp server --config /etc/jwp/server.yaml',
    'Persist data on disk': 'jwp server -lp 3781 -ms aaa --data /var/lib/jwp/3781',
    'Join it from another machine':
      'JWP_PARENT_SECRET=aaa JWP_SECRET=ccc jwp server -lp 3783 -lh beta.lan -rh alpha.lan -rp 3781',
    'Run one of three servers that all get the same flags':
      'JWP_SECRET=aaa jwp server -lp 3781 -lh beta.lan --peers alpha.lan:3781,beta.lan:3781,gamma.lan:3781',
    'Join with secrets read from files':
      'jwp server -lp 3783 -lh beta.lan -rh alpha.lan -rp 3781 --secret-file own.key --parent-secret-file alpha.key',
  },
  flags: serverFlags,
  async run(_settings, { flags, command }) {
    const { loadConfiguration } = await import('../shared/config/configuration.js')
    const { runServer } = await import('../actions/server/run-server.js')
    await runServer(await loadConfiguration('server', flags), command.argv)
  },
})
