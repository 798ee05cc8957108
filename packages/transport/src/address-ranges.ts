/** A configured set of IP addresses and CIDR ranges, such as `10.0.0.0/8`. */
import ipaddr from 'ipaddr.js'

type Address = ipaddr.IPv4 | ipaddr.IPv6

export class AddressRanges {
  readonly #ranges: readonly (readonly [Address, number])[]

  /** @throws Error that names the invalid entry */
  constructor(texts: readonly string[]) {
    this.#ranges = texts.map(rangeFrom)
  }

  /** @param host a socket's remote address */
  has(host: string): boolean {
    if (this.#ranges.length === 0) return false
    const address = addressFrom(host.replace(/%.*$/, ''))
    return (
      address !== undefined &&
      this.#ranges.some((range) => range[0].kind() === address.kind() && matches(address, range))
    )
  }
}

/** The caller ensures that both have the same address family, which the library's types cannot express. */
const matches = (address: Address, range: readonly [Address, number]): boolean =>
  (address as ipaddr.IPv4).match(range as [ipaddr.IPv4, number])

/** Parses an IP address. An IPv4-mapped IPv6 address becomes IPv4. */
const addressFrom = (text: string): Address | undefined =>
  ipaddr.IPv4.isValidFourPartDecimal(text) || ipaddr.IPv6.isValid(text) ? ipaddr.process(text) : undefined

function rangeFrom(text: string): readonly [Address, number] {
  const [, host = '', length] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const address = addressFrom(host)
  const bits = address?.kind() === 'ipv4' ? 32 : 128
  if (address === undefined || Number(length ?? bits) > bits)
    throw new Error(`${JSON.stringify(text)} is not an IP address or a CIDR range such as 10.0.0.0/8`)
  return [address, Number(length ?? bits)]
}
