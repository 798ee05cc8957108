/** MQTT sessions: receiving, sending and wills. */
import type { Mutant } from './mutant.js'

const receiving = 'server/dist/core/protocols/mqtt/receiving.js'
const sending = 'server/dist/core/protocols/mqtt/sending.js'
const sessions = 'server/dist/core/broker/mqtt-sessions/persistent-sessions.js'

export const mqttMutants: readonly Mutant[] = [
  {
    title: 'MQTT: after a pause, a server handles a CONNECT that its client has already abandoned',
    file: 'server/dist/core/protocols/mqtt/stale-input.js',
    from: 'const staleForMs = 2_000',
    to: 'const staleForMs = 0',
    breaks: 'a CONNECT that was abandoned during a pause has no effect',
    in: 'its plan',
  },
  {
    title: 'MQTT: PUBACK and PUBREC do not wait for the log',
    file: receiving,
    from: '[{ type, id }, pending]',
    to: '[{ type, id }, noWait]',
    in: 'mqtt',
  },
  {
    title: "MQTT: PUBCOMP is sent before the client's PUBREL is committed to the log",
    file: receiving,
    from: "[{ type: 'pubcomp', id }, pending]",
    to: "[{ type: 'pubcomp', id }, noWait]",
    in: 'mqtt',
  },
  {
    title: 'MQTT: a delayed QoS 2 message is delivered although its resent copy was already released',
    file: sessions,
    from: "(this.get(key, 'r', resend) ?? 0) > stamp",
    to: 'false',
    in: 'mqtt',
  },
  {
    title: "MQTT: a PUBREL from an old connection releases its successor's packet id",
    file: sessions,
    from: "isHolder || this.get(key, 'i', operation.id)?.stamp === stamp",
    to: 'true',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a QoS 2 PUBLISH is sent before its packet id is committed',
    file: sending,
    from: 'qos === 2 && !dup ? this.needs.logProgress() : noWait',
    to: '(this.needs.logProgress(), noWait)',
    in: 'mqtt',
  },
  {
    title: "MQTT: PUBREL is sent before the client's PUBREC is committed to the log",
    file: sending,
    from: "{ type: 'pubrel', id }, this.needs.logProgress()",
    to: "{ type: 'pubrel', id }, (this.needs.logProgress(), noWait)",
    in: 'mqtt',
  },
  {
    // Ids rotate through 65,535 values, so the mutant must also pick this one next.
    title: 'MQTT: a packet id is reused before its PUBCOMP is committed to the log',
    file: sending,
    from: 'this.#retired.set(id, this.needs.logProgress())',
    to: 'this.needs.logProgress(), (this.#lastId = id - 1)',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a server that was cut off ends the sessions of all others',
    file: sessions,
    from: 'operation.term === entry.epoch',
    to: 'true',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a reconnection does not publish the old will',
    file: 'server/dist/core/protocols/mqtt/connecting.js',
    from: 'will.dueAt !== undefined',
    to: 'false',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a session forgets a subscription that still has a backlog',
    file: sessions,
    from: 'row === undefined || until <= row.after',
    to: 'true',
    in: 'mqtt',
  },
  {
    title: 'MQTT: duplicate log entries of a will are all delivered',
    file: sessions,
    from: '? this.#takeWill(index, session, stamp, publisherAt(run, k))',
    to: '? this.#takeWill(index, session, stamp, publisherAt(run, k)) || true',
    in: 'mqtt',
  },
  {
    title:
      "MQTT: a session's saved progress omits an unacknowledged message once later ones are acknowledged",
    file: sending,
    from: 'index > this.#settledUpTo',
    to: 'true',
    breaks: 'an unacknowledged MQTT message comes again',
    in: 'mqtt',
  },
  {
    title: "MQTT: a session's saved progress omits retained messages in flight",
    file: sending,
    from: 'const comesAgain = request === undefined &&',
    to: 'const comesAgain =',
    breaks: 'an unacknowledged MQTT message comes again',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a resumed session is sent messages again that it had acknowledged out of order',
    file: 'server/dist/core/protocols/mqtt/session.js',
    from: 'message.index > this.sending.settledUpTo',
    to: 'true',
    breaks: 'QoS 2 repeats nothing',
    in: 'mqtt',
  },
  {
    title:
      'MQTT: the delivery progress that a server logs for all its sessions moves one of them past an unacknowledged message',
    file: 'server/dist/core/protocols/mqtt/session.js',
    from: 'watermark <= this.mark',
    to: 'true',
    breaks: 'an unacknowledged MQTT message comes again',
    in: 'mqtt',
  },
  {
    title:
      'MQTT: a session takeover ignores the progress that the old server logged for all its sessions, so acknowledged messages repeat',
    file: sessions,
    from: '{ mark: this.markOf(key),',
    to: "{ mark: this.get(key, 'p').mark,",
    breaks: 'an acknowledged QoS 1 message does not repeat',
    in: 'mqtt',
  },
  {
    title:
      'MQTT: UNSUBSCRIBE from a shared subscription requeues in-flight messages that the client can still acknowledge',
    file: 'server/dist/core/protocols/mqtt/shares.js',
    from: 'membership.jobs.size > 0',
    to: 'false',
    breaks: 'an acknowledged shared message does not repeat',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a restarted server replays QoS 1 messages that their publisher has resent elsewhere',
    file: receiving,
    from: 'const isResendable = ',
    to: 'const isResendable = (retain || time.nowMs < this.#resendsUntilMs) && ',
    breaks: 'an old MQTT message never follows a newer one',
    in: 'mqtt',
  },
  {
    title: 'MQTT: an isolated server drops its log by age, so the merge ends sessions at the other servers',
    file: 'server/dist/core/replication/log/retention.js',
    from: 'keepsLog ? nothingOld : old',
    to: 'old',
    breaks: 'an MQTT session is resumed',
    in: 'mqtt',
  },
  {
    title: 'MQTT: messages that are lost in a merge end sessions that do not subscribe to them',
    file: 'server/dist/core/broker/history/loss/skipped-topics.js',
    from: 'topics === undefined',
    to: 'true',
    breaks: 'an MQTT session is resumed',
    in: 'mqtt',
  },
  {
    title: 'MQTT: a client with a new id is accepted before the will that it left at a crashed server',
    file: 'server/dist/core/protocols/mqtt/connecting.js',
    from: '!this.#isNewId',
    to: 'true',
    breaks: 'a will precedes the next connection',
    in: 'mqtt',
  },
]
