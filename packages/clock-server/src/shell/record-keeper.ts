/**
 * Handles servers' reads and writes of a strict cluster's record: its term, root and members. Requests that arrive
 * together share one read of the store, so that a flood of reads delays no write.
 */
import { createHash } from 'node:crypto'
import {
  appliesTo,
  type ClusterRecord,
  type EtcdMembers,
  type RecordRequest,
  type RecordResult,
} from '@jwp/protocol/internal'

export interface StoredRecord {
  /** The revision for compare-and-set writes. */
  readonly revision: number
  readonly record: ClusterRecord | undefined
}

/** Stores a strict cluster's term, root and members. Failed calls reject with a human-readable error. */
export interface RecordStore {
  read(): Promise<StoredRecord>
  /** @returns what the store holds afterwards, durably */
  write(ifRevision: number, record: ClusterRecord): Promise<StoredRecord>
  /** Rejects if a write would fail, as in a store that is full. It changes nothing. */
  checkWritable(): Promise<void>
  /** The latest count of etcd's members, if that is the store. */
  etcdMembers?(): EtcdMembers | undefined
}

export interface RecordClient {
  answer(result: RecordResult): void
}

/** The limit on queued requests. Each server has at most one open. */
const maxWaiting = 4_096

const sha256Hex = (text: string): string => createHash('sha256').update(text).digest('hex')

export class RecordKeeper {
  #waiting: (readonly [RecordRequest, RecordClient])[] = []
  #serving: Promise<void> | undefined

  constructor(private readonly store: RecordStore) {}

  ask(request: RecordRequest, client: RecordClient): void {
    if (this.#waiting.length >= maxWaiting)
      return client.answer({
        type: 'RECORD_RESULT',
        nonce: request.nonce,
        info: 'too many requests are waiting',
      })
    this.#waiting.push([request, client])
    this.#serving ??= this.#serve()
  }

  /** Resolves when no write is under way. */
  async settled(): Promise<void> {
    await this.#serving
  }

  #whyReadOnly(): Promise<string | undefined> {
    return this.store.checkWritable().then(
      () => undefined,
      (error: unknown) => (error as Error).message,
    )
  }

  async #serve(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0)
      let answered = 0
      try {
        let stored = await this.store.read()
        let whyReadOnly: Promise<string | undefined> | undefined
        for (const [{ nonce, write }, client] of batch) {
          if (write !== undefined && appliesTo(stored.record, write, sha256Hex))
            stored = await this.store.write(stored.revision, write.record)
          // The answer to a read also reports if the store is unwritable, which tells the server that a failover would
          // fail.
          const info = write === undefined ? await (whyReadOnly ??= this.#whyReadOnly()) : undefined
          const etcd = write === undefined ? this.store.etcdMembers?.() : undefined
          client.answer({
            type: 'RECORD_RESULT',
            nonce,
            record: stored.record,
            ...(info !== undefined && { info }),
            ...(etcd !== undefined && { etcd }),
          })
          answered++
        }
      } catch (error) {
        const info = (error as Error).message
        for (const [{ nonce }, client] of batch.slice(answered))
          client.answer({ type: 'RECORD_RESULT', nonce, info })
      }
    }
    this.#serving = undefined
  }
}
