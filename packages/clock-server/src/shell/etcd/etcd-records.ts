/**
 * The values that replicated clocks store in etcd: the leader's lease, and the records of strict clusters.
 */
import { leaseRecordFromWire, type LeaseRecord } from '@jwp/clock-server/core'
import type { Check } from '@jwp/protocol'
import { clusterRecordShape } from '@jwp/protocol/internal'
import type { RecordStore } from '../record-keeper.js'
import { recordListShape, type RecordStores } from '../record-keepers.js'
import { EtcdCensus } from './etcd-census.js'
import { EtcdRecord, type EtcdRecordOptions } from './etcd-record.js'

type RecordLocation = Omit<EtcdRecordOptions<unknown>, 'describeDamage' | 'parse'>

export const etcdLease = (options: RecordLocation): EtcdRecord<LeaseRecord> =>
  new EtcdRecord({
    ...options,
    parse: leaseRecordFromWire,
    describeDamage: (why) =>
      `etcd key ${options.key} does not hold a clock record (${why}): use another --key, or delete it if no server has ever used these clocks`,
  })

/**
 * Stores the records under the clock's key. Standby clocks may write them too, because etcd's compare-and-set resolves
 * conflicts.
 */
export function etcdRecords(options: RecordLocation, warn: (info: string) => void): RecordStores {
  const recordAt = <Value>(key: string, shape: Check<Value>): EtcdRecord<Value> =>
    new EtcdRecord({
      ...options,
      key,
      parse: (value) => shape(value, 'the record'),
      describeDamage: (why) =>
        `etcd key ${key} does not hold a cluster record (${why}): delete it, and run "jwp promote"`,
    })
  const single = recordAt(`${options.key}/cluster`, clusterRecordShape)
  const listed = recordAt(`${options.key}/clusters`, recordListShape)
  const census = new EtcdCensus(options.endpoints, (index) => single.probe(index), warn)
  return { single: storeOf(single, census), listed: storeOf(listed, census) }
}

function storeOf<Value>(etcd: EtcdRecord<Value>, census: EtcdCensus): RecordStore<Value> {
  return {
    etcdMembers: () => census.latest(),
    read: () => etcd.read(),
    checkWritable: () => etcd.checkWritable(),
    write: async (ifRevision, record) => {
      const outcome = await etcd.write(ifRevision, record)
      return 'instead' in outcome ? outcome.instead : { ...outcome, record }
    },
  }
}
