/** Dispatches each effect of the core to the shell component that executes it. */
import type { ServerEffect, ServerEffectOf } from '@jwp/server/core'
import type { ExternalAccounts } from './accounts/external-accounts.js'
import type { ClientShell } from './clients/client-shell.js'
import type { TimestampConnection } from './links/timestamp-connection.js'
import type { DataStores } from './disk/data-stores.js'
import type { ServerStarter } from './growth/server-starter.js'
import type { LinkShell } from './links/link-shell.js'
import type { OperatorRequests } from './operator/operator-requests.js'
import type { TraceRoute } from './operator/trace-route.js'
import type { MqttClients } from './protocols/mqtt/mqtt-clients.js'
import type { RecordConnections } from './links/record-connection.js'
import type { RefusalLog } from './logging/refusal-log.js'
import type { SecretHashing } from './passwords/secret-hashing.js'

/** The shell components that execute effects. */
export interface EffectHandlers {
  readonly links: LinkShell
  readonly clients: ClientShell
  readonly mqtt: MqttClients
  readonly refusals: Pick<RefusalLog, 'add'>
  readonly clock: TimestampConnection
  readonly record: RecordConnections
  readonly hashing: SecretHashing
  readonly accounts: ExternalAccounts
  readonly operators: OperatorRequests
  readonly traces: Pick<TraceRoute, 'traced'>
  readonly rememberContacts: (contacts: ServerEffectOf<'remember-contacts'>['contacts']) => void
  /** The data folder's stores, or undefined if the server runs without a disk. */
  readonly disk: DataStores | undefined
  /** Starts further servers. Undefined without autoscaling. */
  readonly starter: ServerStarter | undefined
  readonly report: (effect: ServerEffectOf<'report'>) => void
  readonly end: (effect: ServerEffectOf<'stop'>) => void
}

export function execute(effect: ServerEffect, handlers: EffectHandlers): void {
  switch (effect.type) {
    case 'dial':
      return handlers.links.dial(effect)
    case 'send':
      return handlers.links.send(effect)
    case 'close':
      return handlers.links.close(effect)
    case 'ask-clock':
      return handlers.clock.ask(effect)
    case 'ask-record':
      return handlers.record.ask(effect)
    case 'send-to-client':
      return handlers.clients.send(effect)
    case 'close-client':
      return handlers.clients.close(effect)
    case 'client-refused':
      return handlers.refusals.add({ ...effect, ...handlers.clients.sourceOf(effect.client) })
    case 'deliver':
      return handlers.clients.deliver(effect)
    case 'mqtt-send':
      return handlers.mqtt.send(effect)
    case 'mqtt-deliver':
      return handlers.mqtt.deliver(effect)
    case 'mqtt-sample':
      return handlers.mqtt.sample(effect)
    case 'pause-client':
      return handlers.clients.pause(effect)
    case 'resume-client':
      return handlers.clients.resume(effect)
    case 'hash-secret':
      return handlers.hashing.hash(effect)
    case 'check-secret':
      return handlers.hashing.check(effect)
    case 'ask-accounts':
      return handlers.accounts.ask(effect)
    case 'answer-operator':
      return handlers.operators.answered(effect)
    case 'traced':
      return handlers.traces.traced(effect)
    case 'start-server':
      return handlers.starter!.start(effect)
    case 'abandon-start':
      return handlers.starter!.abandon(effect)
    case 'remember-contacts':
      return handlers.rememberContacts(effect.contacts)
    case 'store':
      return handlers.disk!.log.store(effect.change)
    case 'write-history':
      return handlers.disk!.writeHistory(effect.write)
    case 'report':
      return handlers.report(effect)
    case 'stop':
      return handlers.end(effect)
  }
}
