/** The join request that an empty server sends to the core named `me`. */
import { asServerId, newestLevel, type Address, type ServerMessageOf } from '@jwp/protocol'
import { lowestLevel } from '@jwp/protocol/internal'

/** What a new cluster of this release reports. */
export const newestLevels = { log: lowestLevel, speaks: newestLevel }

export const authenticate = (
  from: Address,
  more: Partial<ServerMessageOf<'AUTHENTICATE'>> = {},
): ServerMessageOf<'AUTHENTICATE'> => ({
  type: 'AUTHENTICATE',
  secret: 'me',
  mysecret: from.secret,
  name: from.name,
  hostname: from.host,
  port: from.port,
  id: asServerId(`${from.name}#1`),
  lineage: [],
  base: 0,
  length: 0,
  size: 1,
  sinceMs: 0,
  root: false,
  dry: false,
  speaks: newestLevel,
  levels: newestLevels,
  ...more,
})
