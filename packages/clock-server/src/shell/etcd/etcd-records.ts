/**
 * The two values that replicated clocks store in etcd: the leader's lease, and a strict cluster's term and membership.
 */
import { leaseRecordFromWire, type LeaseRecord } from '@jwp/clock-server/core'
import { clusterRecordShape } from '@jwp/protocol/internal'
import type { RecordStore } from '../record-keeper.js'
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
 * Stores a strict cluster's term, root and members in etcd. Standby clocks may write them too, because etcd's
 * compare-and-set resolves conflicts.
 */
export function etcdRecords(options: RecordLocation, warn: (info: string) => void): RecordStore {
  const etcd = new EtcdRecord({
    ...options,
    parse: (value) => clusterRecordShape(value, 'the record'),
    describeDamage: (why) =>
      `etcd key ${options.key} does not hold a cluster record (${why}): delete it, and run "jwp promote"`,
  })
  const census = new EtcdCensus(options.endpoints, (index) => etcd.probe(index), warn)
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
