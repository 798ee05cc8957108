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
