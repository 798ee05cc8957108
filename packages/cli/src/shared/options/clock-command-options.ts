/** Clock options that exist only on the command line. The others are in `@jwp/clock-server/options`. */
import { severalClocksGroup } from '@jwp/clock-server/options'
import { defineOptions, host, text } from '@jwp/protocol/options'
import { baseUrls, endpoint } from './endpoint-kinds.js'
import { logOptions } from './server-command-options.js'

export const clockCommandOptions = defineOptions({
  listenHost: {
    flag: 'lh',
    singleDash: true,
    kind: host('<host>'),
    otherwise: 'see --bind',
    help: 'Listen on this address only, unless --bind is given',
  },
  data: {
    flag: 'data',
    kind: text('<folder>'),
    otherwise: "in the user's state directory",
    help: 'Store the ceiling as clock.json in this directory',
  },
  peers: {
    flag: 'peers',
    kind: baseUrls,
    otherwise: 'a single clock',
    group: severalClocksGroup,
    excludes: ['data', 'file'],
    help: 'Run as a replicated clock, using these comma-separated etcd endpoints',
  },
  advertise: {
    flag: 'advertise',
    kind: endpoint,
    otherwise: '--bind or -lh (or localhost), and -lp',
    group: severalClocksGroup,
    needs: ['peers'],
    help: 'Address at which servers reach this clock',
  },
  etcdCa: {
    flag: 'etcd-ca',
    kind: text('<file>'),
    otherwise: "Node's trusted CAs",
    group: severalClocksGroup,
    needs: ['peers'],
    help: "CA certificate (PEM) that verifies etcd's certificate",
  },
  etcdCert: {
    flag: 'etcd-cert',
    kind: text('<file>'),
    otherwise: 'none',
    group: severalClocksGroup,
    needs: ['peers', 'etcd-key'],
    help: 'Client certificate (PEM) to present to etcd',
  },
  etcdKey: {
    flag: 'etcd-key',
    kind: text('<file>'),
    otherwise: 'none',
    group: severalClocksGroup,
    needs: ['etcd-cert'],
    help: 'Private key of the client certificate (PEM); must not be readable by other users',
  },
  ...logOptions,
})
