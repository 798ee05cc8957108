/**
 * The clock server's scalar options. Its flags, help text and validation are derived from these definitions (see
 * `@jwp/protocol/options`).
 */
import {
  defaultClockPort,
  defineOptions,
  duration,
  host,
  port,
  secretText,
  text,
} from '@jwp/protocol/options'

export const clockOptions = defineOptions({
  listenPort: {
    flag: 'lp',
    singleDash: true,
    kind: port,
    default: defaultClockPort,
    help: 'Port for servers, GET_TIME and HTTP',
  },
  bindHost: {
    flag: 'bind',
    kind: host('<address>'),
    otherwise: 'loopback, or all interfaces if --advertise or the TLS certificate names a network address',
    help: 'Local address to listen on; 0.0.0.0 or :: for all interfaces',
  },
  file: {
    flag: 'file',
    kind: text('<file>'),
    otherwise: "in the user's state directory, per port",
    excludes: ['data'],
    help: 'File that stores the ceiling; must be on persistent storage',
  },
  secret: {
    flag: 'ms',
    singleDash: true,
    kind: secretText('<secret>'),
    otherwise: 'none, so a server must connect through loopback or have a TLS certificate',
    env: 'JWP_SECRET',
    file: 'secret-file',
    help: "The servers' secret, with which those on other hosts prove that they belong to the cluster",
  },
})

const group = 'replication'

/** The options under `peers`, which apply only to a replicated clock. */
export const clockPeersOptions = defineOptions({
  key: {
    flag: 'key',
    kind: text('<key>'),
    default: 'jwp/clock',
    group,
    needs: ['peers'],
    help: 'Key in etcd, shared by all clocks of a cluster',
  },
  leaseMs: {
    flag: 'lease',
    kind: duration,
    default: 1_000,
    min: 200,
    max: 60_000,
    group,
    needs: ['peers'],
    help: 'Leader lease; a standby takes over when it expires',
    raise: 'tolerates brief etcd outages',
    lower: 'faster clock failover',
  },
  user: {
    flag: 'etcd-user',
    kind: text('<name>'),
    otherwise: 'no authentication',
    group,
    needs: ['peers'],
    help: 'Authenticate to etcd as this user',
  },
  password: {
    flag: 'etcd-password',
    kind: secretText('<secret>'),
    otherwise: 'none',
    env: 'JWP_ETCD_PASSWORD',
    file: 'etcd-password-file',
    group,
    needs: ['etcd-user'],
    help: 'Password of the etcd user; prefer the file or the variable, since other users can read a command line',
  },
})

export const severalClocksGroup = group
