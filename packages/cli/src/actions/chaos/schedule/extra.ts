/** The optional features of a chaos run. `--with` selects them; otherwise they are chosen from the seed. */
import { Random } from '@jwp/protocol'

export const extras = ['clocks', 'topics', 'devices', 'web', 'far', 'users', 'tokens', 'mqtt'] as const
export type Extra = (typeof extras)[number]

export const extraLabels: Readonly<Record<Extra, string>> = {
  clocks: 'three clocks over etcd',
  topics: 'topics',
  devices: 'reconnecting devices',
  web: 'WebSocket clients',
  far: 'far lines',
  users: 'named users',
  tokens: 'expiring tokens in place of passwords',
  mqtt: 'MQTT clients',
}

/** An arbitrary salt that makes the choice of features independent of the same seed's fault schedule. */
const seedSalt = 0x5eed

export function drawExtras(seed: number): Extra[] {
  const random = new Random(seed ^ seedSalt)
  return withDependencies(extras.filter(() => random.chance(0.5)))
}

/** Dependencies between features: devices need topics, and tokens need named users. */
const neededBy: Readonly<Partial<Record<Extra, Extra>>> = { topics: 'devices', users: 'tokens' }

export const withDependencies = (chosen: readonly Extra[]): Extra[] =>
  extras.filter((extra) => chosen.some((each) => each === extra || each === neededBy[extra]))
