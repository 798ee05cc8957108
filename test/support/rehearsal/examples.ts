/** Builds observations for the tests of the rehearsal's audit. Times are in seconds here. */
import { audit } from './audit.js'
import type { InjectedFault, Observation, Reading, Route, Sight } from './observations.js'

export const at = (seconds: number, client: string, sight: Sight): Observation => ({
  ...sight,
  client,
  atMs: Math.round(1_000 * seconds),
})

export const connects = (seconds: number, client: string, server = 'alpha', more: Route = {}): Observation =>
  at(seconds, client, { saw: 'connected', isMqtt: true, server, attempt: 1, ...more })

/** The connection ends, and the next one begins a second later unless `until` says otherwise. */
export const reconnects = (
  seconds: number,
  client: string,
  server = 'alpha',
  until = seconds + 1,
): Observation[] => [
  at(seconds, client, { saw: 'disconnected' }),
  connects(until, client, server, { attempt: 2 }),
]

export const sleeps = (from: number, to: number, client: string, isClean: boolean): Observation[] => [
  at(from, client, { saw: 'slept', isClean }),
  at(to, client, { saw: 'woke' }),
  connects(to + 1, client, 'alpha', { attempt: 2 }),
]

export const reader = (client: string, server = 'alpha', more: Partial<Reading> = {}): Observation[] => [
  connects(0, client, server),
  at(0, client, { saw: 'subscribed', streams: ['chat/'], ...more }),
]

/** Two members of a group: `a` at alpha and `b` at beta. */
export const members: Observation[] = [
  ...reader('a', 'alpha', { group: 'g' }),
  ...reader('b', 'beta', { group: 'g' }),
]

export const gets = (seconds: number, client: string, n: number, from = 'ann'): Observation =>
  at(seconds, client, { saw: 'received', stream: `chat/${from}`, n })

export const sends = (
  seconds: number,
  n: number,
  client = 'ann',
  stream = `chat/${client}`,
): Observation[] => [
  at(seconds, client, { saw: 'sent', stream, n }),
  at(seconds + 0.1, client, { saw: 'acknowledged', stream, n }),
]

export const status = (seconds: number, text: string, published = seconds): Observation =>
  at(seconds, 'watcher', { saw: 'status', device: 'lamp', text, publishedMs: 1_000 * published })

/** A device at alpha. */
export const lampIsOnline: Observation[] = [connects(0, 'lamp'), status(1, 'online 1')]

/** The same device, which is now known to have a will. */
export const lampWithWill: Observation[] = [
  connects(0, 'lamp', 'alpha', { hasWill: true }),
  status(1, 'online 1'),
]

/** A publisher at beta waits this long for an acknowledgement. */
export const stalls = (from: number, length: number): Observation[] => [
  connects(0, 'ann', 'beta'),
  at(from, 'ann', { saw: 'sent', stream: 'chat/ann', n: 1 }),
  at(from + length, 'ann', { saw: 'acknowledged', stream: 'chat/ann', n: 1 }),
]

export const fault = (
  kind: string,
  from: number,
  to: number,
  strikes: string,
  ...clients: string[]
): InjectedFault => ({
  kind,
  title: kind,
  strikes,
  clients,
  isSilent: kind.endsWith('host'),
  fromMs: 1_000 * from,
  toMs: 1_000 * to,
})

/** The kinds of violation in a history of observations and faults, each once. */
export function violationsOf(history: readonly (Observation | InjectedFault)[], isStrict: boolean): string[] {
  const observations = history.filter((each) => 'saw' in each)
  const faults = history.filter((each): each is InjectedFault => !('saw' in each))
  const { violations } = audit(observations, { faults, isStrict, retentionMs: 30_000 })
  return [...new Set(violations.map(({ kind }) => kind))]
}

/** The kinds of the violations, and then what was allowed. */
function judge(isStrict: boolean, observations: Observation[], faults: InjectedFault[]): string[] {
  const { violations, allowed } = audit(observations, { faults, isStrict, retentionMs: 30_000 })
  return [...violations.map(({ kind }) => kind), ...[...allowed].map(([what, count]) => `${count} ${what}`)]
}

export const inStrictMode = (seen: Observation[], ...faults: InjectedFault[]): string[] =>
  judge(true, seen, faults)
export const inAvailableMode = (seen: Observation[], ...faults: InjectedFault[]): string[] =>
  judge(false, seen, faults)

/** For tests of what follows from an ended connection or a wait, whatever has caused it. */
export const ignoringCauses =
  (mode: typeof inStrictMode): typeof inStrictMode =>
  (...history) =>
    mode(...history).filter((line) => !/^(\d+ )?(dropped|stalled)/.test(line))
