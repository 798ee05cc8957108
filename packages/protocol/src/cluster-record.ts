/**
 * In strict mode, the clock server stores a record of the cluster's term, root and in-sync members. This file defines
 * that record and the messages about it.
 */
import type { ServerId } from './ids.js'
import { count, flag, list, maybe, oneOf, port, record, text, type Check } from './shape.js'

/**
 * Identifies a strict cluster's server across restarts, for as long as it keeps its data folder. It is the id of the
 * first server process that used the folder in strict mode.
 */
export type MemberId = ServerId

/**
 * A strict cluster's term, root and in-sync servers, as stored by the clock server. It changes only by compare-and-set
 * on `version`.
 */
export interface ClusterRecord {
  /** The SHA-256 of the cluster's key, which only its servers know. */
  readonly cluster: string
  readonly version: number
  readonly term: number
  readonly root: {
    readonly id: ServerId
    readonly member: MemberId
    readonly host: string
    readonly port: number
  }
  /**
   * The in-sync servers, each of which has every committed entry. The list is emptied if the clock server turns out to
   * have lost recent updates to it. No server may then become root until an operator promotes one.
   */
  readonly members: readonly MemberId[]
  /**
   * The last term that an operator started by a forced promotion. Entries committed before it may be missing from its
   * log.
   */
  readonly promotedTerm: number
}

/**
 * Where a cluster that was founded without `--strict` keeps its record: in a file that its servers share on their
 * machine, or at the clock, beside those of other clusters. A cluster with `--strict` has no such value, and uses the
 * clock's only other record.
 */
export type RecordHome = 'file' | 'clock'

export interface RecordWrite {
  readonly key: string
  /** The version that the stored cluster record must have, or 0 if none may exist yet. */
  readonly ifVersion: number
  readonly record: ClusterRecord
  /**
   * Proves that the server knows the secret needed to create the cluster record (`ifVersion` 0). It is the hash of
   * `recordProofText` for that secret. Only clocks up to feature level 7 read it; later ones check the link's `proofs`.
   */
  readonly proof?: string | undefined
}

/** Server → clock, answered by `RECORD_RESULT`. */
export interface RecordRequest {
  readonly type: 'RECORD'
  readonly nonce: number
  /** The id of a cluster with a `RecordHome`. Clocks up to feature level 7 ignore it, and keep a single record. */
  readonly cluster?: string | undefined
  readonly write?: RecordWrite | undefined
}

/** The members of etcd in a clock's `--peers`, and how many of them serve its reads. */
export interface EtcdMembers {
  readonly members: number
  readonly answering: number
}

export interface RecordResult {
  readonly type: 'RECORD_RESULT'
  readonly nonce: number
  /** The stored cluster record after the request was handled; absent if none exists. */
  readonly record?: ClusterRecord | undefined
  /**
   * Why the request has failed. A write may still be applied. If `record` is also set, the store is readable but not
   * writable.
   */
  readonly info?: string | undefined
  /** Absent for a single clock, before a clock's first count, and in releases up to feature level 7. */
  readonly etcd?: EtcdMembers | undefined
}

/**
 * Whether a strict cluster serves clients. While `paused`, logins are refused; while `off`, clients are also
 * disconnected.
 */
export type Service = 'on' | 'paused' | 'off'

/** The strict-mode state that a parent sends to its children. */
export interface Standing {
  readonly key: string
  readonly home?: RecordHome | undefined
  readonly record: ClusterRecord
  readonly service: Service
  /** Why the cluster currently cannot commit entries, or cannot update its membership record at the clock server. */
  readonly trouble?: string | undefined
  /** The root has too few children to fill its in-sync set. */
  readonly wantsChildren: boolean
  /** The root has fewer children than `--max-children` allows. Absent in releases before feature level 6. */
  readonly hasFreeSlot?: boolean | undefined
}

/** A strict server's part of a join request. */
export interface StrictJoin {
  readonly member: MemberId
  /** The server's cluster id; absent if it has not belonged to a strict cluster yet. */
  readonly cluster?: string | undefined
  /** The highest term that the server has followed. */
  readonly term: number
  /** The home of its cluster's record, or of the one that it would create. Absent with `--strict`. */
  readonly home?: RecordHome | undefined
  /** The server has restarted empty with nothing to join, and wants to be admitted only by a server that knows it. */
  readonly isReturning?: boolean | undefined
}

/** A strict server's part of its status. */
export interface StrictStatus extends Pick<Standing, 'service' | 'trouble'> {
  /**
   * Set while the server is draining but the others may still need it to commit. Absent in releases that predate
   * feature level 6.
   */
  readonly isNeeded?: boolean | undefined
  /** Absent with `--strict`. */
  readonly home?: RecordHome | undefined
  readonly minInSync: number
  readonly term: number
  /** The names of the in-sync members, as far as this server knows them. */
  readonly members: readonly string[]
  /** Whether each clock can use the record. Only a root reports this and `etcd`, in releases after feature level 7. */
  readonly clocks?:
    readonly { readonly host: string; readonly port: number; readonly isUp: boolean }[] | undefined
  readonly etcd?: EtcdMembers | undefined
}

/** How many of each part a strict cluster can lose and still fail over. Undefined if its root does not report that. */
export interface Spares {
  readonly members: number
  readonly clocks: number | undefined
  readonly etcd: number | undefined
}

export const sparesOf = ({ members, minInSync, clocks, etcd }: StrictStatus): Spares => ({
  members: members.length - minInSync,
  clocks: clocks && clocks.filter(({ isUp }) => isUp).length - 1,
  etcd: etcd && etcd.answering - Math.floor(etcd.members / 2) - 1,
})

export const recordProofText = (secret: string): string => `jwp cluster record ${secret}`

/**
 * Whether the clock accepts this compare-and-set write. No reason is given for a rejection, since the clock's answer
 * includes the current record, which shows it.
 */
export function appliesTo(
  current: ClusterRecord | undefined,
  { key, ifVersion, record }: RecordWrite,
  sha256Hex: (text: string) => string,
): boolean {
  if (ifVersion !== (current?.version ?? 0) || record.version <= ifVersion) return false
  if (record.cluster !== sha256Hex(key)) return false
  return current === undefined || (current.cluster === record.cluster && record.term >= current.term)
}

const id = text(320) as Check<ServerId>
const digest = text(64)
const info = maybe(text(4_096))
const service = oneOf<Service>(['on', 'paused', 'off'])
export const recordHomeShape = maybe(oneOf<RecordHome>(['file', 'clock']))
const maxMembers = 1_024
const etcd = maybe(record({ members: count, answering: count }))

export const clusterRecordShape: Check<ClusterRecord> = record({
  cluster: digest,
  version: count,
  term: count,
  root: record({ id, member: id, host: text(256), port }),
  members: list(id, maxMembers),
  promotedTerm: count,
})

export const recordRequestShape: Check<RecordRequest> = record({
  type: oneOf(['RECORD'] as const),
  nonce: count,
  cluster: maybe(digest),
  write: maybe(record({ key: digest, ifVersion: count, record: clusterRecordShape, proof: maybe(digest) })),
})

export const recordResultShape: Check<RecordResult> = record({
  type: oneOf(['RECORD_RESULT'] as const),
  nonce: count,
  record: maybe(clusterRecordShape),
  info,
  etcd,
})

export const standingShape = record({
  key: digest,
  home: recordHomeShape,
  record: clusterRecordShape,
  service,
  trouble: info,
  wantsChildren: flag,
  hasFreeSlot: maybe(flag),
})

export const strictJoinShape = record({
  member: id,
  cluster: maybe(digest),
  term: count,
  home: recordHomeShape,
  isReturning: maybe(flag),
})

export const strictStatusShape = record({
  isNeeded: maybe(flag),
  service,
  trouble: info,
  home: recordHomeShape,
  minInSync: count,
  term: count,
  members: list(id, maxMembers),
  clocks: maybe(list(record({ host: text(256), port, isUp: flag }), maxMembers)),
  etcd,
})
