/** The input of `kubectl apply -k`, which turns the files beside it into Secrets and adapts `kubernetes.yaml`. */
import { stringify } from 'yaml'
import { clockHostsOf, hasEtcd, type Layout } from './layout.js'
import { settingsFile } from './settings.js'

const tls = ['ca.crt', 'server.crt', 'server.key']
const pod = '/spec/template/spec'

export function kustomizationOf(layout: Layout): string {
  const perPod = (program: string): string[] =>
    clockHostsOf(layout).map((_, k) => `${program}-jwp-clocks-${k}.yaml`)
  const etcd = hasEtcd(layout) ? [...perPod('etcd'), 'etcd-ca.crt', 'etcd.crt', 'etcd.key'] : []
  const withoutEtcd = [`${pod}/initContainers`, `${pod}/containers/1`].map((path) => ({ op: 'remove', path }))
  const noBalancer = { $patch: 'delete', apiVersion: 'v1', kind: 'Service', metadata: { name: 'jwp-public' } }
  return settingsFile('A Secret is named after its contents, so a change rolls the pods.', {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    namespace: layout.namespace,
    resources: ['kubernetes.yaml'],
    images: [{ name: 'jwp', newName: layout.image }],
    replicas: [
      { name: 'jwp', count: layout.hosts.length },
      { name: 'jwp-clocks', count: clockHostsOf(layout).length },
    ],
    secretGenerator: [
      { name: 'jwp-server', files: ['server.yaml', 'secret', 'operator-token', 'http-token', ...tls] },
      { name: 'jwp-clocks', files: [...perPod('clock'), ...tls, ...etcd] },
    ],
    patches: [
      ...(hasEtcd(layout)
        ? []
        : [{ target: { kind: 'StatefulSet', name: 'jwp-clocks' }, patch: stringify(withoutEtcd) }]),
      ...(layout.name === undefined ? [{ patch: stringify(noBalancer) }] : []),
    ],
  })
}
