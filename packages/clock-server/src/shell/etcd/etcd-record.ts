/**
 * Reads and compare-and-set writes of one etcd key, over the JSON gateway that etcd 3.4 and later has on its client
 * port. Reads are linearizable (etcd's default), so a partitioned etcd member cannot return a stale value.
 */
import { MalformedMessage } from '@jwp/protocol'
import type { EtcdGateway } from './etcd-gateway.js'

export interface EtcdView<Value> {
  /** The record's revision, or 0 if it does not exist. */
  readonly revision: number
  readonly record: Value | undefined
}

export interface EtcdRecordOptions<Value> {
  /** @throws MalformedMessage */
  readonly parse: (value: unknown) => Value
  /** The error for a value that does not parse. */
  readonly describeDamage: (why: string) => string
  /** Base addresses of the members of one etcd, such as `http://127.0.0.1:2379`. At least one. */
  readonly endpoints: readonly string[]
  readonly gateway: EtcdGateway
  /** The etcd key, unique per JWP cluster. */
  readonly key: string
  /** The timeout per call. A write that times out may still take effect. */
  readonly timeoutMs: number
}

/** An etcd call has failed, or its outcome is unknown. The message is human-readable. */
export class EtcdError extends Error {}

interface KeyValue {
  readonly mod_revision?: string
  readonly value?: string
}

/** The header of every etcd response. */
interface Header {
  readonly cluster_id?: string
  readonly revision?: string
}

interface RangeAnswer {
  readonly kvs?: readonly KeyValue[]
}

interface TxnAnswer {
  readonly header?: Header
  readonly succeeded?: boolean
  readonly responses?: readonly { readonly response_range?: RangeAnswer }[]
}

interface TimeLimit {
  readonly signal: AbortSignal
  readonly timeoutMs: number
}

const limitOf = (timeoutMs: number): TimeLimit => ({ signal: AbortSignal.timeout(timeoutMs), timeoutMs })

/** How long a read waits for one member before it asks all others. */
const headStartMs = 100
/** A probe is not urgent, and must not mistake a busy member for a dead one. */
const probeTimeoutMs = 2_000

export class EtcdRecord<Value> {
  readonly #options: EtcdRecordOptions<Value>
  readonly #key: string
  /** The index of the endpoint in use. */
  #endpointIndex = 0
  /** The etcd cluster id from the first response. */
  #cluster: string | undefined

  constructor(options: EtcdRecordOptions<Value>) {
    this.#options = options
    this.#key = toBase64(options.key)
  }

  /**
   * Asks the member in use, and all others if it fails or is slow. The first to answer serves the next calls, so a write
   * that follows a read does not wait at a member that is cut off.
   * @throws EtcdError
   */
  async read(): Promise<EtcdView<Value>> {
    const { endpoints, timeoutMs } = this.#options
    const limit = limitOf(timeoutMs)
    const inUse = this.#endpointIndex
    const first = this.#readAt(inUse, limit)
    const othersDue = new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, Math.min(headStartMs, timeoutMs / 2))
      first.then(
        () => clearTimeout(timer),
        () => resolve(),
      )
    })
    const others = [...endpoints.keys()]
      .filter((index) => index !== inUse)
      .map((index) => othersDue.then(() => this.#readAt(index, limit)))
    const { index, range } = await Promise.any([first, ...others]).catch((error: AggregateError) => {
      throw error.errors[0]
    })
    this.#endpointIndex = index
    return this.#viewOf(range)
  }

  /**
   * Writes if the record's revision is this one (0: if there is none).
   * @returns the new revision, or the record that is there instead
   * @throws EtcdError
   */
  async write(
    ifRevision: number,
    record: Value,
  ): Promise<{ revision: number } | { instead: EtcdView<Value> }> {
    const key = this.#key
    const answer = (await this.#transact({
      compare: [{ key, target: 'MOD', result: 'EQUAL', mod_revision: String(ifRevision) }],
      success: [{ requestPut: { key, value: toBase64(JSON.stringify(record)) } }],
      failure: [{ requestRange: { key } }],
    })) as TxnAnswer
    if (answer.succeeded !== true) return { instead: this.#viewOf(answer.responses?.[0]?.response_range) }
    const revision = Number(answer.header?.revision)
    if (!Number.isSafeInteger(revision) || revision < 1)
      throw this.#unusableEndpoint('the response has no revision')
    return { revision }
  }

  /**
   * Checks that etcd accepts writes, by sending one whose condition never holds. etcd checks its quota, alarms and
   * permissions before the condition, so it reports those errors but stores nothing.
   * @throws EtcdError
   */
  async checkWritable(): Promise<void> {
    const key = this.#key
    await this.#transact({
      compare: [{ key, target: 'MOD', result: 'EQUAL', mod_revision: String(Number.MAX_SAFE_INTEGER) }],
      success: [{ requestPut: { key, value: '' } }],
    })
  }

  /** Resolves with why this member cannot serve a read, or with undefined if it can. */
  probe(index: number): Promise<string | undefined> {
    return this.#readAt(index, limitOf(probeTimeoutMs)).then(
      () => undefined,
      (error: EtcdError) => error.message,
    )
  }

  #viewOf(range: RangeAnswer | undefined): EtcdView<Value> {
    const [found] = range?.kvs ?? []
    if (found === undefined) return { revision: 0, record: undefined }
    const revision = Number(found.mod_revision)
    if (!Number.isSafeInteger(revision) || revision < 1)
      throw this.#unusableEndpoint('the response has no revision')
    try {
      const text = Buffer.from(found.value ?? '', 'base64').toString()
      return { revision, record: this.#options.parse(JSON.parse(text)) }
    } catch (error) {
      if (!(error instanceof MalformedMessage) && !(error instanceof SyntaxError)) throw error
      // Never treat a damaged record as missing: restarting from zero could repeat timestamps.
      throw new EtcdError(this.#options.describeDamage(error.message))
    }
  }

  async #readAt(index: number, limit: TimeLimit): Promise<{ index: number; range: RangeAnswer }> {
    const read = (): Promise<unknown> => this.#call(index, 'range', { key: this.#key }, limit)
    // etcd fails the reads that have waited for an election as soon as it ends, which is when they would succeed.
    const range = await read().catch((error: EtcdError) => {
      if (!error.message.includes('leader changed')) throw error
      return read()
    })
    return { index, range: range as RangeAnswer }
  }

  async #transact(body: object): Promise<unknown> {
    const { endpoints, timeoutMs } = this.#options
    try {
      return await this.#call(this.#endpointIndex, 'txn', body, limitOf(timeoutMs))
    } catch (error) {
      // The next call goes to the next member.
      this.#endpointIndex = (this.#endpointIndex + 1) % endpoints.length
      throw error
    }
  }

  async #call(
    index: number,
    what: 'range' | 'txn',
    body: object,
    { signal, timeoutMs }: TimeLimit,
  ): Promise<unknown> {
    const { endpoints, gateway, key } = this.#options
    const endpoint = endpoints[index]!
    try {
      const { status, body: text } = await gateway.post(endpoint, `/v3/kv/${what}`, body, signal)
      if (status !== 200) throw this.#unusableEndpoint(describeRefusal(status, text, key), endpoint)
      const answer = JSON.parse(text) as { header?: Header } | null
      this.#checkCluster(answer?.header?.cluster_id, endpoint)
      return answer
    } catch (error) {
      if (error instanceof EtcdError) throw error
      if (error instanceof SyntaxError) throw this.#unusableEndpoint('invalid JSON', endpoint)
      const cause = signal.aborted ? `timed out after ${timeoutMs} ms` : causeOf(error)
      throw new EtcdError(`etcd at ${endpoint} is unreachable: ${cause}`)
    }
  }

  /**
   * Rejects a changed etcd cluster id. A different or recreated etcd lacks the stored upper bound on issued timestamps.
   */
  #checkCluster(cluster: string | undefined, endpoint: string): void {
    if (cluster === undefined) throw this.#unusableEndpoint('the response has no cluster ID', endpoint)
    this.#cluster ??= cluster
    if (cluster !== this.#cluster)
      throw this.#unusableEndpoint(
        'the etcd cluster ID changed; if that is intended, restart all clocks',
        endpoint,
      )
  }

  #unusableEndpoint(why: string, endpoint = this.#options.endpoints[this.#endpointIndex]): EtcdError {
    return new EtcdError(`${endpoint} is not a usable etcd endpoint: ${why}`)
  }
}

const toBase64 = (text: string): string => Buffer.from(text).toString('base64')

function describeRefusal(status: number, body: string, key: string): string {
  if (status === 404)
    return 'it has no JSON gateway (HTTP 404): check the client port, and set enable-grpc-gateway to true, which a configuration file of etcd must do explicitly'
  if (body.includes('CommonName of client'))
    return 'its JSON gateway rejects a client certificate with a common name: use an --etcd-cert without one, and --etcd-user'
  const message = errorMessageOf(body) ?? `HTTP ${status}`
  if (message.includes('user name is empty'))
    return 'it requires authentication: set --etcd-user and --etcd-password-file'
  if (message.includes('authentication failed')) return `${message}: check --etcd-user and its password`
  if (message.includes('permission denied'))
    return `${message}: --etcd-user needs a role with readwrite permission on the key ${key}`
  return message.includes('database space exceeded')
    ? `${message} (NOSPACE): compact and defragment etcd, then run "etcdctl alarm disarm"`
    : message
}

/** The error message in an etcd response, such as `no leader` or `permission denied`. */
function errorMessageOf(text: string): string | undefined {
  try {
    const { message, error } = JSON.parse(text) as { message?: unknown; error?: unknown }
    return [message, error].find((each) => typeof each === 'string')
  } catch {
    return undefined
  }
}

function causeOf(error: unknown): string {
  const { name, message, code = '' } = error as NodeJS.ErrnoException
  const alert = /alert (bad certificate|certificate \w+|unknown ca)/.exec(message)?.[1]
  if (alert !== undefined) return `it refused the TLS handshake (${alert}): check --etcd-cert and --etcd-key`
  if (/SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/.test(code)) return `${message}: check --etcd-ca`
  // When several addresses have failed, the error has a code but no message.
  return [message.trim(), code].find((each) => each !== '') ?? name
}
