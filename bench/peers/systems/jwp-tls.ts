/** JWP in memory, with TLS between all clients, servers and the clock. */
import { readFileSync } from 'node:fs'
import { createSecureContext, type SecureContext } from 'node:tls'
import { TestAuthority } from '../../certificates.js'
import { RawConnection } from '../raw-connection.js'
import type { System } from '../system.js'
import { jwpWire } from '../wires.js'
import { inMemory } from './jwp.js'

let context: SecureContext | undefined

export const jwpTls: System = {
  name: 'jwp-tls',
  note: 'as jwp, with TLS 1.3 and a P-256 certificate',
  whyMissing: () => undefined,
  start(servers, shape, cpuProfiles) {
    const authority = new TestAuthority()
    process.once('exit', () => authority.end())
    const { cert, key, ca } = authority.issue()
    context = createSecureContext({ ca: readFileSync(ca) })
    // The servers inherit these variables. Other measurements do not, because each runs in its own process.
    Object.assign(process.env, { JWP_TLS_CERT: cert, JWP_TLS_KEY: key, JWP_TLS_CA: ca })
    return inMemory.start(servers, shape, cpuProfiles)
  },
  connect: (processes, server, _client, role) =>
    RawConnection.open(processes.portOf(server), jwpWire(role === 'publisher'), undefined, context),
}
