/** Decides whether a request comes from an operator: it has the token, a pass of the live page, or a relay ticket. */
import { randomBytes } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'
import { isFromThisMachine } from '@jwp/lines'
import { bearerOf, isSameText, type AddressRanges } from '@jwp/transport'
import { rangesFrom } from '../port/listen.js'
import type { ServerProcessOptions } from '../options/server-process-options.js'
import { Passes, type PassesNeeds } from '../watch/passes.js'
import { RelayTickets } from './relay-tickets.js'

export class OperatorAccess {
  readonly passes: Passes
  readonly tickets = new RelayTickets()
  readonly #tlsProxies: AddressRanges
  #token: string

  /** @throws CannotStart if an address is invalid */
  constructor(
    options: Pick<ServerProcessOptions, 'operatorToken' | 'tlsProxies'>,
    spendElsewhere: NonNullable<PassesNeeds['spendElsewhere']>,
  ) {
    this.#token = options.operatorToken ?? randomBytes(16).toString('hex')
    this.#tlsProxies = rangesFrom('--tls-proxy', options.tlsProxies)
    // A generated token is unique to this process, so its passes are too.
    this.passes = new Passes({ token: options.operatorToken, spendElsewhere })
  }

  get token(): string {
    return this.#token
  }

  renew(token: string): void {
    this.#token = token
    this.passes.renew(token)
  }

  /** Whether another server has relayed this request. That is true only once for a request. */
  redeemTicket(request: IncomingMessage): boolean {
    return this.tickets.redeem(bearerOf(request))
  }

  /** Why this request does not come from an operator. */
  whyNot(request: IncomingMessage, acceptsPass = false): string | undefined {
    const given = bearerOf(request)
    if (given === undefined) return 'the operator token is required as a bearer token'
    if (!this.#isConfidential(request))
      return 'remote operator requests require TLS; if it ends at a proxy, give the servers --tls-proxy'
    if (isSameText(given, this.#token) || (acceptsPass && this.passes.isOperator(given))) return undefined
    return 'wrong operator token'
  }

  #isConfidential({ socket, headers }: IncomingMessage): boolean {
    if ((socket as Partial<TLSSocket>).encrypted === true || isFromThisMachine(socket)) return true
    // The proxy may also serve plain HTTP. Its own address counts, not the one in a PROXY protocol header.
    const scheme = String(headers['x-forwarded-proto'] ?? 'https')
    return scheme === 'https' && this.#tlsProxies.has((socket.remoteAddress ?? '').replace(/^::ffff:/, ''))
  }
}
