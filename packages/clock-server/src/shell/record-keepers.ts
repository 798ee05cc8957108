/**
 * A clock has one record for a cluster that runs with `--strict`, so that an emptied server cannot found a second such
 * cluster. Any other cluster names itself in its requests, and has a record of its own in a list.
 */
import { list, type Check } from '@jwp/protocol'
import { clusterRecordShape, type ClusterRecord, type RecordRequest } from '@jwp/protocol/internal'
import { RecordKeeper, type RecordClient, type RecordLayout, type RecordStore } from './record-keeper.js'

/** Each restart of a cluster without disks leaves a record behind. A running cluster recreates one that was removed. */
export const maxListed = 64

export const recordListShape: Check<readonly ClusterRecord[]> = list(clusterRecordShape, maxListed)

export interface RecordStores {
  readonly single: RecordStore<ClusterRecord>
  readonly listed: RecordStore<readonly ClusterRecord[]>
}

const singleRecord: RecordLayout<ClusterRecord> = { find: (record) => record, with: (_, record) => record }

/** A full list loses the record that this clock has not been asked for in the longest time. */
export class RecordList implements RecordLayout<readonly ClusterRecord[]> {
  /** The clusters whose records were asked for, most recently first. */
  #asked: readonly string[] = []

  find(records: readonly ClusterRecord[] = [], cluster: string | undefined): ClusterRecord | undefined {
    const record = records.find((each) => each.cluster === cluster)
    if (record !== undefined && this.#asked[0] !== cluster)
      this.#asked = [record.cluster, ...this.#asked.filter((each) => each !== cluster)].slice(0, maxListed)
    return record
  }

  with(records: readonly ClusterRecord[] = [], record: ClusterRecord): readonly ClusterRecord[] {
    const rankOf = ({ cluster }: ClusterRecord): number =>
      this.#asked.includes(cluster) ? this.#asked.indexOf(cluster) : maxListed
    const others = records.filter(({ cluster }) => cluster !== record.cluster)
    return [record, ...others.toSorted((a, b) => rankOf(a) - rankOf(b))].slice(0, maxListed)
  }
}

export class RecordKeepers {
  readonly #single: RecordKeeper<ClusterRecord>
  readonly #listed: RecordKeeper<readonly ClusterRecord[]>

  constructor({ single, listed }: RecordStores) {
    this.#single = new RecordKeeper(single, singleRecord)
    this.#listed = new RecordKeeper(listed, new RecordList())
  }

  ask(request: RecordRequest, client: RecordClient): void {
    const { nonce, cluster, write } = request
    if (cluster === undefined) this.#single.ask(request, client)
    else if (write === undefined || write.record.cluster === cluster) this.#listed.ask(request, client)
    else client.answer({ type: 'RECORD_RESULT', nonce, info: 'the record is that of another cluster' })
  }

  /** Resolves when no write is under way. */
  async settled(): Promise<void> {
    await Promise.all([this.#single.settled(), this.#listed.settled()])
  }
}
