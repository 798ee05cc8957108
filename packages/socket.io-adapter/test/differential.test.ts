/** Generated programs behave as with Socket.IO's in-memory adapter. `peers.system.test.ts` runs many more, and Redis. */
import { createAdapter } from '@jwp/socket.io-adapter'
import test from 'ava'
import { Server } from 'socket.io'
import { compareWithPeer } from './support/differential.js'

for (const [servers, recovery] of [
  [1, false],
  [3, true],
] as const)
  test(`generated Socket.IO calls give the same results on ${servers} of JWP's adapters as on the in-memory adapter, recovery ${recovery}`, async (t) =>
    compareWithPeer(t, { Server, createAdapter }, { servers, recovery, peer: 'memory' }, 1))
