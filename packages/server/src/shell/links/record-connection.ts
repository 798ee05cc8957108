/**
 * In strict mode, reads and writes the cluster record (term, root and members) at its home. Any clock can answer, and
 * several may be asked at once, so each has a link of its own.
 */
import { clockMessageFromWire, type ClockAddress } from '@jwp/protocol'
import { recordResultShape, type RecordRequest } from '@jwp/protocol/internal'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import { ClockConnection } from './clock-connection.js'
import type { RecordFolder } from '../record-folder/record-folder.js'
import type { ServerIdentity } from './dial-identity.js'

/** The error text of a clock that is too old to keep a record. */
const unknownRequest = 'not a message of the clock protocol'

export class RecordConnections {
  readonly #byClock = new Map<string, RecordConnection>()

  constructor(
    private readonly handle: (input: ServerInput) => void,
    private readonly identity: ServerIdentity,
    private readonly folder: Pick<RecordFolder, 'ask' | 'close'>,
  ) {}

  ask(effect: ServerEffectOf<'ask-record'>): void {
    const { clock } = effect
    if (clock === undefined) return this.folder.ask(effect)
    const key = `${clock.host}:${clock.port}`
    const connection = this.#byClock.get(key) ?? new RecordConnection(this.handle, this.identity)
    this.#byClock.set(key, connection)
    connection.ask(clock, effect)
  }

  close(): void {
    for (const connection of this.#byClock.values()) connection.close()
    this.folder.close()
  }
}

class RecordConnection extends ClockConnection<RecordRequest> {
  constructor(
    private readonly handle: (input: ServerInput) => void,
    identity: ServerIdentity,
  ) {
    super(identity)
  }

  ask(clock: ClockAddress, { nonce, cluster, write, anew }: ServerEffectOf<'ask-record'>): void {
    this.send(clock, { type: 'RECORD', nonce, ...(cluster !== undefined && { cluster }), write }, anew)
  }

  protected encode(request: RecordRequest): object {
    return request
  }

  protected received(raw: unknown): void {
    const { request } = this
    if ((raw as { type?: unknown } | null | undefined)?.type === 'RECORD_RESULT') {
      const result = recordResultShape(raw, 'the answer')
      if (result.nonce === request?.nonce) this.request = undefined
      return this.handle({ ...result, type: 'record-answered' })
    }
    const refusal = clockMessageFromWire(raw)
    if (refusal.type !== 'TIME_REFUSED' || request === undefined) return
    this.request = undefined
    this.failed(request, refusal.info === unknownRequest ? 'it is too old for strict mode' : refusal.info)
  }

  protected failed({ nonce }: RecordRequest, info: string): void {
    this.handle({ type: 'record-answered', nonce, info })
  }
}
