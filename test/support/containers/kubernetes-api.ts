/** A real kube-apiserver on a host of a `Site`, which validates and stores objects. No controller acts on them. */
import { generateKeyPairSync } from 'node:crypto'
import { stringify } from 'yaml'
import type { Host } from '../reference/host.js'

/** Afterwards, `kubectl` on that host talks to it. */
export async function startKubernetesApi(host: Host): Promise<void> {
  const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
    type: 'sec1',
    format: 'pem',
  })
  const keyFile = host.configure('accounts.key', key)
  host.start('api-etcd', ['etcd', '--data-dir', '/var/lib/api-etcd'])
  const server = host.start('api', [
    'kube-apiserver',
    '--etcd-servers=http://localhost:2379',
    '--advertise-address=10.0.0.100',
    '--service-cluster-ip-range=10.96.0.0/16',
    '--cert-dir=/var/lib/api',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${keyFile}`,
    `--service-account-signing-key-file=${keyFile}`,
    `--token-auth-file=${host.configure('tokens.csv', 'token,admin,1,system:masters\n')}`,
  ])
  const cluster = {
    server: 'https://127.0.0.1:6443',
    'tls-server-name': 'kubernetes',
    'certificate-authority': '/var/lib/api/apiserver.crt',
  }
  host.environment['KUBECONFIG'] = host.configure(
    'kubeconfig',
    stringify({
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token: 'token' } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    }),
  )
  const isReady = (): Promise<boolean> =>
    host
      .shell('kubectl get --raw /readyz && kubectl get namespace default || ! sleep 1')
      .then(Boolean, () => false)
  await server.until('is ready', isReady)
}
