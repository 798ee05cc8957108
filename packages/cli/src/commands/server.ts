import type { ClockAddresses, Endpoint } from '@jwp/protocol'
import {
  autoscaleOptions,
  dataOptions,
  ownServerOptions,
  remoteOptions,
  serverOptions,
} from '@jwp/server/options'
import { settingsOf } from '../flags/flags-from.js'
import { defineCommand } from '../flags/define-command.js'
import { serverFlags } from '../flags/server-flags.js'
import { limitsFileOption, logOptions, placeOptions } from '../options/server-command-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default defineCommand({
  summary: 'Start a server, in a new cluster or joining an existing one.',
  description:
    "The first server starts a new cluster. Others join through any member: pass its port as -rp and, if it is remote, its host as\n-rh. A joining server authenticates with that member's secret (-s), which is found automatically on the same host. If its\nparent fails, a server reattaches automatically.\n\nWithout --data, state is in memory only: an acknowledged message survives while any server that holds it is running. With\n--data, the log, users and sessions survive a restart, even of the whole cluster. Give each server its own directory on a\nlocal disk. A server shuts down gracefully when its disk is full.\n\nSIGTERM or Ctrl-C shuts down gracefully and redirects children and clients. A second Ctrl-C exits immediately. SIGHUP\nreloads certificates, tokens and --limits-file, and reopens --log-file.\n\nFlags take one dash or two. Secrets passed as flags (-ms, -s) are visible in the process list; prefer the environment\n(JWP_SECRET, JWP_PARENT_SECRET) or files (--secret-file, --parent-secret-file). Precedence: flag, file, environment.\n\nExit codes: 0 graceful shutdown; 1 failed (unusable data directory, disk full); 2 usage; 3 cannot listen;\n4 rejected (wrong secret, name taken, incompatible protocol version); 5 server unreachable.",
  usage: 'server -lp <port> [-rp <port>] [-rh <host>] [-s <secret>] [-ms <secret>] [flags]',
  examples: {
    'Start a new cluster (with a clock on localhost:3779)': 'jwp server -lp 3781 -ms aaa',
    'Join it from the same machine': 'jwp server -lp 3782 -rp 3781 -ms bbb',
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
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runServer } = await import('../server/run-server.js')
    const { autoscaleProgram } = await import('../server/autoscale-program.js')
    const { readLimits } = await import('../reload/limits-file.js')
    const { clientLibrary, site } = await import('../server/built-files.js')
    const { openLogFile } = await import('../reload/files-of-a-process.js')
    const { filesOfServer } = await import('../reload/files-of-a-server.js')
    const { limitsFile } = settingsOf(limitsFileOption, flags)
    const { json, logFile } = settingsOf(logOptions, flags)
    const tlsFiles = settingsOf(tlsOptions, flags)
    const stream = openLogFile(logFile)
    const asTyped = settingsOf(serverOptions, flags)
    const limits = limitsFile === undefined ? {} : readLimits(limitsFile)
    const settings = { ...asTyped, ...limits }
    const { advertise, clocks, peers } = settingsOf(placeOptions, flags)
    const { port, host } = settingsOf(remoteOptions, flags)
    const { path, ...data } = settingsOf(dataOptions, flags)
    const parentSecret = givenSecret(remoteOptions.secret, flags)
    const options = {
      ...settings,
      advertisedHost: advertise?.hostname ?? settings.advertisedHost,
      advertisedPort: advertise?.port,
      secret: givenSecret(ownServerOptions.secret, flags) ?? parentSecret,
      operatorToken: givenSecret(ownServerOptions.operatorToken, flags),
      httpToken: givenSecret(ownServerOptions.httpToken, flags),
      remote: port === undefined ? undefined : { host, port, secret: parentSecret },
      peers,
      clock: clockAddresses(clocks),
      data: path === undefined ? undefined : { path, ...data },
      autoscale: flags.autoscale
        ? { ...settingsOf(autoscaleOptions, flags), program: autoscaleProgram(command.argv, path) }
        : undefined,
      tls: tlsIdentityFrom(tlsFiles),
      clientLibrary: clientLibrary(),
      site: site(),
      log: { json, stream },
    }
    const from = { options, flags, tlsFiles, logFile: stream, limitsFile, limits, asTyped }
    await runServer(options, (server) => filesOfServer(from, server))
  },
})

function clockAddresses(clocks: readonly Endpoint[]): ClockAddresses {
  const [first, ...standbys] = clocks.map(({ hostname, port }) => ({ host: hostname, port }))
  return standbys.length === 0 ? first! : { ...first!, standbys }
}
