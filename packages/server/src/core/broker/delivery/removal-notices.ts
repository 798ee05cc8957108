/** Tells subscribers of retained messages that a log entry other than a message has removed. */
import type { ClientId, LogIndex } from '@jwp/protocol'
import { hasMetaMember, isMemberTopic } from '@jwp/protocol/internal'
import type { Readers } from '../sessions/topic-readers.js'
import type { EventBuffer } from './event-buffer.js'
import type { DeliveryParts } from './parts.js'

/** The approximate size of a notice, without its topic. */
const noticeBytes = 128

/**
 * A purge gets one notice without topics, because it may remove any number of them and its filter is confidential.
 * @param clients of the stream that has reached the entry at `index`
 * @returns the cost in bytes
 */
export function addRemovalNotice(
  { outbox, readingRights, retained, sessions, topicReaders }: DeliveryParts,
  buffer: EventBuffer,
  clients: Readers,
  kind: 'purge' | 'retained',
  index: LogIndex,
): number {
  const isListening = (client: ClientId): boolean => sessions.get(client)?.features.readsRetained === true
  if (kind === 'purge') {
    buffer.addFor([new Set([...clients].filter(isListening))], outbox.encode({ type: 'retained-purged' }))
    return noticeBytes + clients.size
  }
  const row = retained.removedAt(index)
  if (row === undefined || isMemberTopic(row.topic)) return noticeBytes
  const { topic, timestamp, line } = row
  const recipients = new Set<ClientId>()
  for (const readers of topicReaders.of(topic))
    for (const client of readers.size < clients.size ? readers : clients)
      if (readers.has(client) && isListening(client) && readingRights.mayReadPast(client, topic, row.index))
        recipients.add(client)
  const cause = hasMetaMember(line, 0, 'ttl') ? 'expired' : 'cleared'
  if (recipients.size > 0)
    buffer.addFor([recipients], outbox.encode({ type: 'retained-removed', topic, timestamp, cause }))
  return noticeBytes + topic.length + recipients.size
}
