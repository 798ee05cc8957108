/** Groups IP addresses for per-address limits. */
import ipaddr from 'ipaddr.js'

/**
 * Each IPv4 address is its own group. IPv6 addresses are grouped by /64 network, since one host controls a whole /64.
 */
export function addressGroup(host: string): string {
  const text = host.toLowerCase().replace(/%.*$/, '')
  if (!ipaddr.IPv6.isValid(text)) return text
  // Unwrap an IPv4-mapped address, as a dual-stack socket reports it.
  const address = ipaddr.process(text)
  if (address instanceof ipaddr.IPv4) return address.toString()
  const network = address.parts.slice(0, 4).map((part) => part.toString(16))
  return `${network.join(':')}::/64`
}
