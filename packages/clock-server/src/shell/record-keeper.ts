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

export interface StoredRecord<Value> {
  /** The revision for compare-and-set writes. */
  readonly revision: number
  readonly record: Value | undefined
}

/** Stores the record of one cluster, or those of several. Failed calls reject with a human-readable error. */
export interface RecordStore<Value> {
  read(): Promise<StoredRecord<Value>>
  /** @returns what the store holds afterwards, durably */
  write(ifRevision: number, record: Value): Promise<StoredRecord<Value>>
  /** Rejects if a write would fail, as in a store that is full. It changes nothing. */
  checkWritable(): Promise<void>
  /** The latest count of etcd's members, if that is the store. */
  etcdMembers?(): EtcdMembers | undefined
}

/** How a stored value holds records. */
export interface RecordLayout<Value> {
  find(value: Value | undefined, cluster: string | undefined): ClusterRecord | undefined
  with(value: Value | undefined, record: ClusterRecord): Value
}

export interface RecordClient {
  answer(result: RecordResult): void
}

/** The limit on queued requests. Each server has at most one open. */
const maxWaiting = 4_096

const sha256Hex = (text: string): string => createHash('sha256').update(text).digest('hex')

export class RecordKeeper<Value> {
  #waiting: (readonly [RecordRequest, RecordClient])[] = []
  #serving: Promise<void> | undefined

  constructor(
    private readonly store: RecordStore<Value>,
    private readonly layout: RecordLayout<Value>,
  ) {}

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
    const { layout } = this
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0)
      let answered = 0
      try {
        let stored = await this.store.read()
        let whyReadOnly: Promise<string | undefined> | undefined
        for (const [{ nonce, cluster, write }, client] of batch) {
          if (write !== undefined && appliesTo(layout.find(stored.record, cluster), write, sha256Hex))
            stored = await this.store.write(stored.revision, layout.with(stored.record, write.record))
          // The answer to a read also reports if the store is unwritable, which tells the server that a failover would
          // fail.
          const info = write === undefined ? await (whyReadOnly ??= this.#whyReadOnly()) : undefined
          const etcd = write === undefined ? this.store.etcdMembers?.() : undefined
          client.answer({
            type: 'RECORD_RESULT',
            nonce,
            record: layout.find(stored.record, cluster),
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
