/** What the rehearsal's audit can find, with the evidence that its allowances need. */
import type { Observation } from './observations.js'
import type { Connection, Message, Notice, Receipt, Timeline } from './timelines.js'

export const findingKinds = [
  'lost',
  'repeated',
  'reordered',
  'misdelivered',
  'not in total order',
  'wrong timestamp',
  'not linearizable',
  'gap',
  'ended session',
  'stalled',
  'delayed',
  'dropped',
  'false will',
  'missing will',
  'late will',
  'repeated will',
  'stale retained value',
  'wrong retained value',
  'wrong last view',
  'wrong history',
  'wrong presence',
  'false leave',
  'wrong room',
  'banned message',
  'purged message',
  'stranded',
  'failure',
] as const

export type FindingKind = (typeof findingKinds)[number]

export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

export const overlap = (one: Span, other: Span): boolean =>
  one.fromMs <= other.toMs && other.fromMs <= one.toMs

/** A time in which a client, or a group of them, waited while it was awake. */
export interface Wait extends Span {
  readonly clients: readonly Timeline[]
  readonly waitsFor: 'a connection' | 'the acknowledgement of' | 'the delivery of'
  readonly message?: Message
}

interface Evidence {
  /** `readers` is one reader, or the members of a group. `due` are all their streams. */
  lost: {
    readonly message: Message
    readonly readers: readonly Timeline[]
    readonly due: readonly Message[][]
  }
  /** All receipts of the message, up to this repeat. */
  repeated: { readonly copies: readonly Receipt[] }
  reordered: { readonly message: Message; readonly newer: Message }
  'not in total order': {
    readonly readers: readonly [Timeline, Timeline]
    readonly messages: readonly Message[]
  }
  delayed: Wait
  gap: { readonly notice: Notice; readonly due: readonly Message[][] }
  'ended session': Evidence['gap']
  'false will': { readonly connection: Connection; readonly followsDisconnect: boolean }
  'missing will': {
    readonly device: Timeline
    readonly connection: Connection
    readonly watchers: readonly Timeline[]
  }
  'late will': Evidence['missing will']
  'repeated will': Evidence['missing will']
  dropped: { readonly connection: Connection }
  /** The receipt, and the one that it contradicts. */
  'wrong timestamp': { readonly receipts: readonly [Receipt, Receipt] }
  /** `message` is the newest one that had been acknowledged when the connection began. */
  'stale retained value': {
    readonly reader: Timeline
    readonly connection: Connection
    readonly message: Message
  }
  'false leave': { readonly member: Timeline; readonly watcher: Timeline }
  'banned message': { readonly reader: Timeline; readonly isStored: boolean }
}

export type Finding<Kind extends FindingKind = FindingKind> = Kind extends unknown
  ? Span & { readonly kind: Kind; readonly text: string } & (Kind extends keyof Evidence
        ? Evidence[Kind]
        : unknown)
  : never

/** A finding about one observation, without its evidence. */
export const momentary = <Kind extends FindingKind>(
  kind: Kind,
  { client, atMs }: Pick<Observation, 'client' | 'atMs'>,
  text: string,
): Span & { readonly kind: Kind; readonly text: string } => ({
  kind,
  text: `${client} ${text}`,
  fromMs: atMs,
  toMs: atMs,
})
