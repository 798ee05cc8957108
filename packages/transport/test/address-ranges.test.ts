/** Matching sockets' addresses against configured addresses and CIDR ranges. */
import { AddressRanges } from '@jwp/transport'
import test from 'ava'

test('single addresses and CIDR ranges match in IPv4 and IPv6', (t) => {
  const ranges = new AddressRanges(['10.0.0.0/8', '192.0.2.7', '2001:db8::/32', '::1'])
  for (const host of ['10.1.2.3', '::ffff:10.1.2.3', '192.0.2.7', '2001:db8:5::1%eth0', '::1'])
    t.true(ranges.has(host), host)
  for (const host of ['11.0.0.1', '192.0.2.8', '2001:db9::1', '::2', '::a00:1', '', 'a-name', '10.1'])
    t.false(ranges.has(host), host)
  t.true(new AddressRanges(['0.0.0.0/0']).has('8.8.8.8'))
  t.false(new AddressRanges(['0.0.0.0/0']).has('2001:db8::1'), 'the other family')
  t.false(new AddressRanges([]).has('10.0.0.1'))
})

for (const text of [
  '10.0.0.0/33',
  '10.0.0',
  '10.0.0.0/',
  '::/129',
  'a-name',
  '',
  '10.0.0.0/8/8',
  '010.0.0.1',
])
  test(`${JSON.stringify(text)} is rejected as an address range`, (t) => {
    t.throws(() => new AddressRanges([text]), { message: /is not an IP address or a CIDR range/ })
  })
