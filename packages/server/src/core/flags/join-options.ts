/** The options that tell a server where its cluster is. */
import { defaultHost, defineOptions, host, port, secretText } from '@jwp/protocol/options'
import { groups } from './groups.js'

/** The options under `remote`, which identify the server to join. */
export const remoteOptions = defineOptions({
  port: {
    flag: 'rp',
    singleDash: true,
    kind: port,
    min: 1,
    otherwise: 'start a new cluster; with --data, first try to rejoin the previous one',
    ownOnly: true,
    help: 'Port of a server to join',
  },
  host: {
    flag: 'rh',
    singleDash: true,
    kind: host('<host>'),
    default: defaultHost,
    needs: ['rp'],
    ownOnly: true,
    help: 'Host of the server to join',
  },
  secret: {
    flag: 's',
    singleDash: true,
    kind: secretText('<secret>'),
    otherwise: 'from the runtime folder',
    env: 'JWP_PARENT_SECRET',
    file: 'parent-secret-file',
    group: groups.secrets,
    ownOnly: true,
    help: "Secret of the server to join; without -ms, also this server's secret, so a cluster can share one",
  },
})
