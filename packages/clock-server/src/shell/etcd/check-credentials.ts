/** Validates the clock's credentials for etcd without contacting it. */
import { X509Certificate } from 'node:crypto'
import { asClient } from '@jwp/lines'
import type { EtcdCredentials } from './etcd-gateway.js'

/** An error message if the credentials are invalid, otherwise undefined. */
export function credentialsFault(
  { user, password, tls = {} }: EtcdCredentials,
  endpoints: readonly string[],
): string | undefined {
  if (user !== undefined && (password ?? '') === '')
    return '--etcd-user requires --etcd-password-file or JWP_ETCD_PASSWORD'
  if (user === undefined && password !== undefined) return 'an etcd password requires --etcd-user'
  const { ca, cert, key } = tls
  if ((ca ?? cert ?? key) === undefined) return undefined
  if ((cert === undefined) !== (key === undefined)) return '--etcd-cert and --etcd-key require each other'
  const plain = endpoints.find((endpoint) => !/^https:/i.test(endpoint))
  if (plain !== undefined) return `--etcd-ca and --etcd-cert require https:// addresses, not ${plain}`
  return (
    // Node ignores a CA that it cannot parse.
    faultOf('--etcd-ca', () => ca === undefined || new X509Certificate(ca.toString())) ??
    faultOf('--etcd-cert or --etcd-key', () => asClient({ cert, key }))
  )
}

function faultOf(flags: string, parse: () => unknown): string | undefined {
  try {
    parse()
    return undefined
  } catch (error) {
    return `invalid PEM file in ${flags}: ${(error as Error).message}`
  }
}
