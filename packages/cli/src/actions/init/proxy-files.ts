/** Adapts the proxies' files, which are written for the hosts alpha, beta and gamma behind jwp.example. */
import { isIP } from 'node:net'
import type { Layout } from './layout.js'
import { shipped } from './shipped.js'

export function haproxyFile(layout: Layout): string {
  const source = layout.proxy?.[1]
  const text = shipped('proxy/haproxy.cfg')
  const withSource =
    source === undefined
      ? text.replace(/^ *#.*\n *source .*\n/m, '').replace(/ (check-)?send-proxy(-v2)?/g, '')
      : text.replace(/(?<=^ *source ).*/m, source)
  return withNames(withSource, layout)
}

export function nginxFile(layout: Layout): string {
  const text = shipped('proxy/nginx.conf')
  // With two addresses, the kernel might otherwise choose HAProxy's.
  const bind = layout.proxy?.length === 2 ? `$1proxy_bind ${layout.proxy[0]};\n$&` : '$&'
  const withSource = text.replace(/^( *)proxy_pass .*/m, bind)
  // nginx verifies only DNS names, and every server's certificate has this one.
  const verified = isIP(layout.name!) === 0 ? '$&' : 'proxy_ssl_name localhost;'
  return withNames(withSource.replace(/proxy_ssl_name .*/, verified), layout)
}

const withNames = (text: string, { hosts, name }: Layout): string =>
  text
    .replace(/^ *server (beta|gamma)\b.*\n/gm, '')
    .replace(/jwp\.example|^ *server alpha\b.*\n/gm, (found) =>
      found === 'jwp.example' ? name! : hosts.map((host) => found.replaceAll('alpha', host)).join(''),
    )
