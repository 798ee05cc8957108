/** The flags of `jwp init`. A rerun remembers all but `--renew`, so none has a default value. */
import { isIP } from 'node:net'
import { choice, defineOptions, listOf, text, toggle, type OptionKind } from '@jwp/protocol/options'

export const targets = ['systemd', 'compose', 'kubernetes'] as const

/** These values are written into certificates, shell scripts and the proxies' files. */
function matching(
  placeholder: string,
  expected: string,
  fits: (value: string) => boolean,
): OptionKind<string> {
  return {
    ...text(placeholder),
    read(typed) {
      if (fits(typed)) return typed
      throw new Error(`expected ${expected}, not ${JSON.stringify(typed.slice(0, 80))}`)
    },
  }
}

const isLabel = (label: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(label)

function hostName(placeholder: string): OptionKind<string> {
  const fits = (name: string): boolean =>
    /^[\d.]+$/.test(name) ? isIP(name) === 4 : name.length <= 253 && name.split('.').every(isLabel)
  const kind = matching(placeholder, 'a DNS name in ASCII or an IPv4 address, without a port', fits)
  return { ...kind, read: (typed) => kind.read(typed.trim().toLowerCase().replace(/\.$/, '')) }
}

const hosts = listOf(hostName('<host>'))

export const initOptions = defineOptions({
  hosts: {
    flag: 'hosts',
    kind: { ...hosts, read: (typed: string) => hosts.read(typed.match(/[^\s,]+/g)?.join() ?? '') },
    otherwise: 'those of the last run',
    help: 'Names by which the hosts reach each other. For Kubernetes, only their number matters',
  },
  target: {
    flag: 'for',
    kind: choice(...targets),
    otherwise: 'systemd',
    help: 'What runs the programs',
  },
  name: {
    flag: 'name',
    kind: hostName('<host>'),
    otherwise: 'clients connect to the hosts',
    help: "Public name of the cluster; also writes the proxies' files, or a Kubernetes load balancer",
  },
  proxy: {
    flag: 'proxy',
    kind: listOf(matching('<address>', 'an IPv4 address', (address) => isIP(address) === 4)),
    otherwise: 'any private address',
    help: "Address from which the proxies connect. With a second one for HAProxy, servers see its clients' addresses",
  },
  strict: {
    flag: 'strict',
    kind: toggle,
    negatable: true,
    otherwise: 'strict',
    help: 'Use strict mode. --no-strict gives the available mode, with one clock and no etcd',
  },
  image: {
    flag: 'image',
    kind: matching('<image>', 'the name of an image', (image) => /^\w[\w.:/@-]{0,254}$/.test(image)),
    otherwise: 'jwp',
    help: "For Compose and Kubernetes: JWP's image",
  },
  namespace: {
    flag: 'namespace',
    kind: matching('<name>', 'lower-case letters, digits and dashes', isLabel),
    otherwise: 'default',
    help: 'For Kubernetes: the namespace',
  },
  renew: { flag: 'renew', kind: toggle, help: 'Issue new certificates for all hosts, from the same CAs' },
})
