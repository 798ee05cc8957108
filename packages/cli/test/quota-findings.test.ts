/** What `jwp doctor` says about quotas. */
import test from 'ava'
import { quotaFindings } from '#dist/actions/doctor/quota-findings.js'

const server = (name: string, used: number, limit: number) =>
  ({ name, quotas: [{ name: 'connection-memory', unit: 'bytes', used, limit, refusals: 0 }] }) as never
const found = (...servers: never[]) => quotaFindings(servers).map(({ what }) => what)

test('jwp doctor reports a quota that is at least 80% full, and names the server where it is fullest', (t) => {
  t.deepEqual(found(server('a', 799, 1_000), { name: 'old' } as never), [])
  t.regex(
    found(server('a', 800, 1_000), server('b', 900, 1_000)).join(),
    /^the quota \S+ is 90% full at b: [^,]*(,000 B)?$/,
  )
})

test('jwp doctor reports a server with at most half the quota memory of another', (t) => {
  t.deepEqual(found(server('a', 0, 1_000), server('b', 0, 501)), [])
  t.regex(found(server('a', 0, 1_000), server('b', 0, 100))[0]!, /^b has 10% of the quota memory of a/)
})
