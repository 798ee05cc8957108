/**
 * The events that a simulation reports to its observers, such as checkers and transcripts. What observers conclude
 * never influences the simulation.
 */
import type {
  Address,
  ClientCommand,
  ClientId,
  LinePosition,
  LinkId,
  LogIndex,
  ServerCommand,
  ServerMessage,
  Timestamp,
} from '@jwp/protocol'
import type { LogPlace } from '@jwp/client/core'
import type { Inspection, mqtt, ServerEffectOf, ServerEvent, TraceWord } from '@jwp/server/core'
import type { ClientProcess } from './processes/client-process.js'
import type { AccountHolder } from './processes/account-holder.js'
import type { JobRun } from './processes/groups/records.js'
import type { Worker } from './processes/groups/worker.js'
import type { MqttClient } from './processes/mqtt/mqtt-client.js'
import type { PlainClient } from './processes/plain-client.js'
import type { Delivery } from './processes/delivery.js'
import type { Visit } from './processes/visitor-client.js'
import type { ForeignServer } from './processes/foreign-server.js'
import type { OperatorAnswer, ServerProcess } from './processes/server-process.js'

export interface Observer {
  /** Also observe clients that subscribe to topics. They are hidden by default, since they do not get every message. */
  readonly watchesTopics?: true
  serverStarted?(server: ServerProcess): void
  serverTurnBegins?(server: ServerProcess): void
  /**
   * A server has finished handling a batch of inputs. That is frequent, so all observers share one `inspection` of its
   * state.
   */
  serverTurnEnded?(server: ServerProcess, inspection: Inspection): void
  /** A server is about to process a timestamp grant from the clock. */
  serverGranted?(server: ServerProcess, start: Timestamp, count: number): void
  serverSends?(server: ServerProcess, link: LinkId, message: ServerMessage): void
  /** A server is about to process a snapshot at this index. */
  serverGetsSnapshot?(server: ServerProcess, index: LogIndex): void
  /** A server has accepted a login ticket instead of hashing the password. */
  serverSkipsHash?(server: ServerProcess, isPasswordRight: boolean): void
  serverTells?(server: ServerProcess, client: ClientId, command: ServerCommand): void
  /** A server answers an operator's request. */
  serverAnswersOperator?(server: ServerProcess, answer: OperatorAnswer): void
  /** A server writes messages or presence updates to a client's socket. */
  serverDelivers?(server: ServerProcess, client: ClientId, lines: readonly Uint8Array[]): void
  serverReports?(server: ServerProcess, event: ServerEvent): void
  /** A server sends a message trace record to an operator. */
  serverTraces?(server: ServerProcess, word: TraceWord): void
  /** A server has crashed or stopped. `server.endInfo` gives the cause. */
  serverEnded?(server: ServerProcess): void
  serverThrew?(server: ServerProcess, error: unknown): void
  clockStarted?(): void
  clockCrashed?(): void
  clockGranted?(start: Timestamp, count: number): void
  /** A client has sent this command. */
  clientSays?(client: ClientProcess, command: ClientCommand): void
  clientHears?(client: ClientProcess, command: ServerCommand): void
  clientStarted?(client: ClientProcess): void
  clientEnded?(client: ClientProcess): void
  /** A client has logged in, for the first time or again. */
  clientLoggedIn?(client: ClientProcess): void
  /** A client has given up its session, because the servers lost more of its messages than the library can resend. */
  clientLostSession?(client: ClientProcess): void
  clientPublished?(client: ClientProcess, n: number): void
  clientDelivered?(client: ClientProcess, delivery: Delivery): void
  /** `place` is the message's log position, as given in the acknowledgement. */
  clientAcknowledged?(client: ClientProcess, n: number, place?: LogPlace): void
  /** A client was told that this range of the log has expired. */
  clientMissed?(client: ClientProcess, from: LogIndex, to: LogIndex): void
  /** A client has received a message above its line limit, perhaps not for the first time. */
  clientCannotTake?(client: ClientProcess, place: LinePosition): void
  /** The client library has reported an oversized message as missed. */
  clientPassedOver?(client: ClientProcess, index: LogIndex, missed: number): void
  /** A plain client has got this text. */
  plainDelivered?(client: PlainClient, text: string): void
  serverSendsMqtt?(server: ServerProcess, packets: readonly mqtt.ServerPacket[]): void
  serverRefuses?(server: ServerProcess, refusal: ServerEffectOf<'client-refused'>): void
  mqttSends?(client: MqttClient, packet: mqtt.ClientPacket): void
  mqttReceives?(client: MqttClient, packet: mqtt.ServerPacket): void
  /** Describes an action of a consumer group member, for transcripts. */
  workerReports?(worker: Worker, text: string): void
  /** Describes a change that a room's watcher sees, for transcripts. */
  occupantSees?(name: string, text: string): void
  /** A worker has learnt that its server has received the outcome of this job execution. */
  workerSettled?(run: JobRun): void
  accountOwned?(client: AccountHolder): void
  accountLost?(client: AccountHolder, info: string): void
  /** A visitor has sent its LOGIN. `visitAnswered` reports the reply. */
  visitBegins?(visit: Visit): void
  visitAnswered?(visit: Visit, answer: ServerCommand): void
  /** A client got a duplicate or out-of-order message within one connection, although the log was not truncated. */
  clientGotAgain?(client: ClientProcess, key: string): void
  clientComplains?(client: ClientProcess, info: string): void
  /** An incompatible server got a request from `host`. `foreignAnswered` reports the replies to its own requests. */
  foreignAsked?(foreign: ForeignServer, host: string, message: ServerMessage): void
  foreignAnswered?(foreign: ForeignServer, target: Address, answers: readonly ServerMessage[]): void
  /** A scheduled fault is injected. `text` describes it. */
  faultStruck?(text: string): void
}

type HookName = Exclude<keyof Observer, 'watchesTopics'>

/** Calls every observer that handles the event. */
export class Observers {
  readonly #all: Observer[] = []
  readonly #wanted = new Map<HookName, Observer[]>()

  add(observer: Observer): void {
    this.#all.push(observer)
    this.#wanted.clear()
  }

  serverStarted = this.#hook('serverStarted')
  serverTurnBegins = this.#hook('serverTurnBegins')
  serverTurnEnded = (server: ServerProcess): void => {
    let inspection: Inspection | undefined
    for (const observer of this.#handling('serverTurnEnded'))
      observer.serverTurnEnded!(server, (inspection ??= server.core.inspect()))
  }
  serverGranted = this.#hook('serverGranted')
  serverGetsSnapshot = this.#hook('serverGetsSnapshot')
  serverSends = this.#hook('serverSends')
  serverSkipsHash = this.#hook('serverSkipsHash')
  serverTells = this.#hook('serverTells')
  serverAnswersOperator = this.#hook('serverAnswersOperator')
  serverDelivers = this.#hook('serverDelivers')
  serverReports = this.#hook('serverReports')
  serverTraces = this.#hook('serverTraces')
  serverEnded = this.#hook('serverEnded')
  serverThrew = this.#hook('serverThrew')
  clockStarted = this.#hook('clockStarted')
  clockCrashed = this.#hook('clockCrashed')
  clockGranted = this.#hook('clockGranted')
  clientSays = this.#hook('clientSays')
  clientHears = this.#hook('clientHears')
  clientStarted = this.#hook('clientStarted')
  clientEnded = this.#hook('clientEnded')
  clientLoggedIn = this.#hook('clientLoggedIn')
  clientLostSession = this.#hook('clientLostSession')
  clientPublished = this.#hook('clientPublished')
  clientDelivered = this.#hook('clientDelivered')
  clientAcknowledged = this.#hook('clientAcknowledged')
  clientMissed = this.#hook('clientMissed')
  clientCannotTake = this.#hook('clientCannotTake')
  clientPassedOver = this.#hook('clientPassedOver')
  plainDelivered = this.#hook('plainDelivered')
  serverSendsMqtt = this.#hook('serverSendsMqtt')
  serverRefuses = this.#hook('serverRefuses')
  mqttSends = this.#hook('mqttSends')
  mqttReceives = this.#hook('mqttReceives')
  workerReports = this.#hook('workerReports')
  occupantSees = this.#hook('occupantSees')
  workerSettled = this.#hook('workerSettled')
  accountOwned = this.#hook('accountOwned')
  accountLost = this.#hook('accountLost')
  visitBegins = this.#hook('visitBegins')
  visitAnswered = this.#hook('visitAnswered')
  clientGotAgain = this.#hook('clientGotAgain')
  clientComplains = this.#hook('clientComplains')
  foreignAsked = this.#hook('foreignAsked')
  foreignAnswered = this.#hook('foreignAnswered')
  faultStruck = this.#hook('faultStruck')

  #hook<Name extends HookName>(name: Name): (...args: Parameters<Required<Observer>[Name]>) => void {
    return (...args) => {
      for (const observer of this.#handling(name)) Reflect.apply(observer[name]!, observer, args)
    }
  }

  #handling(hook: HookName): readonly Observer[] {
    let wanted = this.#wanted.get(hook)
    if (wanted === undefined)
      this.#wanted.set(hook, (wanted = this.#all.filter((o) => o[hook] !== undefined)))
    return wanted
  }
}
