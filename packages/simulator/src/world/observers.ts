/**
 * Everything that can be seen of a world from outside its cores. Checkers and transcripts are observers; what they
 * conclude never flows back into the run.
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
import type { Inspection, mqtt, ServerEvent, TraceWord } from '@jwp/server/core'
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
  /** It looks at clients that choose topics, too. Others do not: those clients do not get everything. */
  readonly watchesTopics?: true
  serverStarted?(server: ServerProcess): void
  serverTurnBegins?(server: ServerProcess): void
  /** `inspection`: of its core now. It is made once for all, since turns are many. */
  serverTurnEnded?(server: ServerProcess, inspection: Inspection): void
  /** It begins to handle a grant of the clock. */
  serverGranted?(server: ServerProcess, start: Timestamp, count: number): void
  serverSends?(server: ServerProcess, link: LinkId, message: ServerMessage): void
  /** It begins to handle a snapshot at this index. */
  serverGetsSnapshot?(server: ServerProcess, index: LogIndex): void
  /** A ticket has vouched for a password. */
  serverSkipsHash?(server: ServerProcess, isPasswordRight: boolean): void
  serverTells?(server: ServerProcess, client: ClientId, command: ServerCommand): void
  /** To what an operator has asked of it. */
  serverAnswersOperator?(server: ServerProcess, answer: OperatorAnswer): void
  /** Writes lines of activities, or of presence, into the socket of this client. */
  serverDelivers?(server: ServerProcess, client: ClientId, lines: readonly Uint8Array[]): void
  serverReports?(server: ServerProcess, event: ServerEvent): void
  /** It tells an operator of a message. */
  serverTraces?(server: ServerProcess, word: TraceWord): void
  /** It crashed, left or stopped; `server.endInfo` tells how. */
  serverEnded?(server: ServerProcess): void
  serverThrew?(server: ServerProcess, error: unknown): void
  clockStarted?(): void
  clockCrashed?(): void
  clockGranted?(start: Timestamp, count: number): void
  /** A client that chooses topics has said this, or heard it. */
  clientSays?(client: ClientProcess, command: ClientCommand): void
  clientHears?(client: ClientProcess, command: ServerCommand): void
  clientStarted?(client: ClientProcess): void
  clientEnded?(client: ClientProcess): void
  /** It has a session at a server, for the first time or again. */
  clientLoggedIn?(client: ClientProcess): void
  /** Servers lack more of its logged messages than the library keeps to resend, so it has given its session up. */
  clientLostSession?(client: ClientProcess): void
  clientPublished?(client: ClientProcess, n: number): void
  clientDelivered?(client: ClientProcess, delivery: Delivery): void
  /** `place`: where its message is, as it was told. */
  clientAcknowledged?(client: ClientProcess, n: number, place?: LogPlace): void
  /** It was told that these positions of the log are kept no longer. */
  clientMissed?(client: ClientProcess, from: LogIndex, to: LogIndex): void
  /** It has got a line that it cannot take, of the activity at this place; it may have got it before. */
  clientCannotTake?(client: ClientProcess, place: LinePosition): void
  /** It has told its program that it missed that one. */
  clientPassedOver?(client: ClientProcess, index: LogIndex, missed: number): void
  /** A plain client has got this text. */
  plainDelivered?(client: PlainClient, text: string): void
  serverSendsMqtt?(server: ServerProcess, packets: readonly mqtt.ServerPacket[]): void
  mqttSends?(client: MqttClient, packet: mqtt.ClientPacket): void
  mqttReceives?(client: MqttClient, packet: mqtt.ServerPacket): void
  /** What a member of a consumer group does, in words. */
  workerReports?(worker: Worker, text: string): void
  /** What a watcher of a room sees, in words. */
  occupantSees?(name: string, text: string): void
  /** The worker knows that its server has read the outcome of this run. */
  workerSettled?(run: JobRun): void
  accountOwned?(client: AccountHolder): void
  accountLost?(client: AccountHolder, info: string): void
  /** A visitor has sent its LOGIN; it has got this answer. */
  visitBegins?(visit: Visit): void
  visitAnswered?(visit: Visit, answer: ServerCommand): void
  /** Within one connection, and without a cut, a message has come whose number is not above all of its publisher. */
  clientGotAgain?(client: ClientProcess, key: string): void
  clientComplains?(client: ClientProcess, info: string): void
  /**
   * One of another version was asked by the server at that host; it has got these answers at that address, until its
   * link was closed.
   */
  foreignAsked?(foreign: ForeignServer, host: string, message: ServerMessage): void
  foreignAnswered?(foreign: ForeignServer, door: Address, answers: readonly ServerMessage[]): void
  /** A fault of the schedule strikes, in words. */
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
