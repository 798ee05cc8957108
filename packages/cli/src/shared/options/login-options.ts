/** The connection and login options of the client commands. */
import { maxTokenBytes } from '@jwp/protocol'
import {
  defaultHost,
  defaultServerPort,
  defineOptions,
  host,
  port,
  secretText,
  text,
  toggle,
} from '@jwp/protocol/options'

/** The login options, except for the port, which is defined below. */
export const loginOptions = defineOptions({
  host: {
    flag: 'rh',
    singleDash: true,
    kind: host('<host>'),
    default: defaultHost,
    help: 'Host of the server',
  },
  username: {
    flag: 'u',
    singleDash: true,
    kind: text('<name>'),
    otherwise: 'anonymous',
    help: 'User name to log in with or register',
  },
  secret: {
    flag: 's',
    singleDash: true,
    kind: secretText('<secret>'),
    otherwise: 'register the name with a generated password',
    // Not JWP_SECRET, which may hold a server's secret that must never be sent as a user's password.
    env: 'JWP_CLIENT_SECRET',
    file: 'secret-file',
    needs: ['u'],
    help: 'Password of the user',
  },
  token: {
    flag: 'token',
    kind: secretText('<token>', maxTokenBytes),
    otherwise: 'none',
    env: 'JWP_CLIENT_TOKEN',
    file: 'token-file',
    excludes: ['s', 'secret-file'],
    help: 'Log in with a token instead of a name and password (external authentication); a token file is reread at each login',
  },
  device: {
    flag: 'device',
    kind: text('<name>'),
    otherwise: "one backlog shared by the user's clients without a device",
    help: 'Device name, such as phone; each device has its own backlog and durable subscriptions',
  },
  tls: {
    flag: 'tls',
    kind: toggle,
    help: "Connect with TLS, trusting Node's default CAs",
  },
  tlsCaFile: {
    flag: 'tls-ca',
    kind: text('<file>'),
    otherwise: "Node's default CAs, with --tls",
    help: 'Connect with TLS, trusting this CA certificate (PEM)',
  },
  tlsCertFile: {
    flag: 'tls-cert',
    kind: text('<file>'),
    otherwise: 'none',
    needs: ['tls-key'],
    help: "Connect with TLS, and log in under this client certificate's common name (PEM)",
  },
  tlsKeyFile: {
    flag: 'tls-key',
    kind: text('<file>'),
    otherwise: 'none',
    needs: ['tls-cert'],
    help: 'Private key of the client certificate (PEM); must not be readable by other users',
  },
})

/** The `-rp` option, with the standard server port as its default. */
export const portOption = defineOptions({
  port: { flag: 'rp', singleDash: true, kind: port, default: defaultServerPort, help: 'Port of a server' },
})
