/** Dispatches each effect of the core to the shell component that executes it. */
import type { ServerEffect, ServerEffectOf } from '@jwp/server/core'
import type { ExternalAccounts } from './accounts/external-accounts.js'
import type { ClientShell } from './client-shell.js'
import type { ClockLine } from './clock-line.js'
import type { DataStores } from './disk/data-stores.js'
import type { ServerStarter } from './growth/server-starter.js'
import type { LinkShell } from './link-shell.js'
import type { OperatorRequests } from './operator/operator-requests.js'
import type { TraceRoute } from './operator/trace-route.js'
import type { MqttClients } from './protocols/mqtt/mqtt-clients.js'
import type { RecordLine } from './record-line.js'
import type { RefusalLog } from './refusal-log.js'
import type { SecretHashing } from './secret-hashing.js'

/** The shell components that execute effects. */
export interface EffectHandlers {
  readonly links: LinkShell
  readonly clients: ClientShell
  readonly mqtt: MqttClients
  readonly refusals: Pick<RefusalLog, 'add'>
  readonly clock: ClockLine
  readonly record: RecordLine
  readonly hashing: SecretHashing
  readonly accounts: ExternalAccounts
  readonly operators: OperatorRequests
  readonly traces: Pick<TraceRoute, 'traced'>
  readonly rememberContacts: (contacts: ServerEffectOf<'remember-contacts'>['contacts']) => void
  /** Undefined: the core has no disk, and stores nothing. */
  readonly disk: DataStores | undefined
  /** Undefined: the core may not start servers. */
  readonly starter: ServerStarter | undefined
  readonly report: (effect: ServerEffectOf<'report'>) => void
  readonly end: (effect: ServerEffectOf<'stop'>) => void
}

export function execute(effect: ServerEffect, by: EffectHandlers): void {
  switch (effect.type) {
    case 'dial':
      return by.links.dial(effect)
    case 'send':
      return by.links.send(effect)
    case 'close':
      return by.links.close(effect)
    case 'ask-clock':
      return by.clock.ask(effect)
    case 'ask-record':
      return by.record.ask(effect)
    case 'send-to-client':
      return by.clients.tell(effect)
    case 'close-client':
      return by.clients.close(effect)
    case 'client-refused':
      return by.refusals.add({ ...effect, ...by.clients.sourceOf(effect.client) })
    case 'deliver':
      return by.clients.deliver(effect)
    case 'mqtt-send':
      return by.mqtt.send(effect)
    case 'mqtt-deliver':
      return by.mqtt.deliver(effect)
    case 'mqtt-sample':
      return by.mqtt.sample(effect)
    case 'pause-client':
      return by.clients.pause(effect)
    case 'resume-client':
      return by.clients.resume(effect)
    case 'hash-secret':
      return by.hashing.hash(effect)
    case 'check-secret':
      return by.hashing.check(effect)
    case 'ask-accounts':
      return by.accounts.ask(effect)
    case 'answer-operator':
      return by.operators.answered(effect)
    case 'traced':
      return by.traces.traced(effect)
    case 'start-server':
      return by.starter!.start(effect)
    case 'abandon-start':
      return by.starter!.abandon(effect)
    case 'remember-contacts':
      return by.rememberContacts(effect.contacts)
    case 'store':
      return by.disk!.log.store(effect.change)
    case 'store-history':
      return by.disk!.storeHistory(effect.write)
    case 'report':
      return by.report(effect)
    case 'stop':
      return by.end(effect)
  }
}
