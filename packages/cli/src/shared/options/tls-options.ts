/** Mutual TLS options for servers, clocks and operator commands. All three files must be given, or none. */
import { defineOptions, text } from '@jwp/protocol/options'

const file = text('<file>')
const group = 'TLS'

export const tlsOptions = defineOptions({
  cert: {
    flag: 'tls-cert',
    kind: file,
    otherwise: 'no TLS',
    group,
    needs: ['tls-key', 'tls-ca'],
    help: 'Require TLS, using this certificate (PEM); set on all servers or none',
  },
  key: {
    flag: 'tls-key',
    kind: file,
    otherwise: 'none',
    group,
    needs: ['tls-cert', 'tls-ca'],
    help: 'Private key of the certificate (PEM); must not be readable by other users',
  },
  ca: {
    flag: 'tls-ca',
    kind: file,
    otherwise: 'none',
    group,
    needs: ['tls-cert', 'tls-key'],
    help: "The cluster's CA certificate (PEM), used for mutual TLS between servers and tools",
  },
})

/** The certificate that a server shows to clients, while servers and operators' commands keep the cluster's CA. */
export const publicTlsOptions = defineOptions({
  cert: {
    flag: 'public-cert',
    kind: file,
    otherwise: '--tls-cert',
    group,
    needs: ['public-key', 'tls-cert', 'tls-key', 'tls-ca'],
    help: 'Certificate of a public CA with its chain (PEM), shown to clients that ask for one of its names; reloaded on SIGHUP',
  },
  key: {
    flag: 'public-key',
    kind: file,
    otherwise: 'none',
    group,
    needs: ['public-cert'],
    help: 'Private key of the public certificate (PEM); must not be readable by other users',
  },
})
