/**
 * The live page's API: streams the tree as server-sent events, exchanges codes for passes, and performs actions on
 * servers where that is allowed.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { visibleJson } from '@jwp/protocol'
import { bearerOf, failRequest, liveStreamHeaders, whyNoAccess, type HttpAccessOptions } from '@jwp/transport'
import type { Passes } from './passes.js'
import type { TreeWatch } from './tree-watch.js'
import type { OpenFeeds } from '../common/open-feeds.js'
import { readBody } from '../common/read-body.js'

/** A page with this many unread bytes gets nothing until it catches up: the next change is then the whole tree. */
const maxUnreadBytes = 262_144
const maxBodyBytes = 1_024

export interface WatchApiNeeds {
  readonly watch: TreeWatch
  readonly passes: Passes
  /** Ends streams whose access is revoked. Absent if access rights never change. */
  readonly feeds?: Pick<OpenFeeds, 'add'>
  /** Why the request's host name or origin is not allowed. */
  readonly whyForeign: (request: IncomingMessage) => string | undefined
  /**
   * Why a request that has no dashboard access token (pass) may not see the tree of servers, or undefined if it may.
   */
  readonly whyNoAccess: (request: IncomingMessage) => string | undefined
  /** Why the request may not obtain a single-use access code for the dashboard. */
  readonly whyNoCode: (request: IncomingMessage) => string | undefined
  /** Why the connection limit refuses another reader. */
  readonly whyFull: (request: IncomingMessage, response: ServerResponse) => string | undefined
  /** Performs an action on a server, and resolves with an error message if it fails. Absent: the page is read-only. */
  readonly act?: ((does: string, name: string) => Promise<string | undefined>) | undefined
}

type Answer = readonly [code: number, value: object]

export class WatchApi {
  constructor(private readonly needs: WatchApiNeeds) {}

  /** Handles the request, or returns false if its path is not one of the live page's routes. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const path = request.url?.split('?', 1)[0] ?? ''
    if (!['/tree/events', '/tree/pass', '/tree/code', '/tree/act'].includes(path)) return false
    const whyForeign = this.needs.whyForeign(request)
    const method = path === '/tree/events' ? 'GET' : 'POST'
    if (whyForeign !== undefined) end(request, response, [403, { error: whyForeign }])
    else if (request.method !== method)
      end(request, response.setHeader('allow', method), [405, { error: `${path} requires ${method}` }])
    else if (path === '/tree/events') this.#stream(request, response)
    else
      this.#post(path, request)
        .then((answer) => end(request, response, answer))
        .catch((error: unknown) => failRequest(response, error))
    return true
  }

  #stream(request: IncomingMessage, response: ServerResponse): void {
    const { watch, passes, whyFull, act } = this.needs
    const whyNot = (): string | undefined =>
      passes.has(bearerOf(request)) ? undefined : this.needs.whyNoAccess(request)
    const refusal = whyNot()
    if (refusal !== undefined) return end(request, response, [403, { error: refusal }])
    response.setHeader('connection', 'close')
    const full = whyFull(request, response)
    if (full !== undefined) return end(request, response, [503, { error: full }])
    request.resume()
    this.needs.feeds?.add(response, whyNot)
    response.writeHead(200, {
      'content-type': 'text/event-stream',
      ...liveStreamHeaders,
      'x-content-type-options': 'nosniff',
    })
    const follow = (): (() => void) => {
      // This event also tells the page that the next change is the whole tree.
      response.write(`event: may\ndata: ${JSON.stringify({ act: act !== undefined })}\n\n`)
      return watch.follow(write)
    }
    let isBehind = false
    const write = (change: string): void => {
      if (response.writableLength > maxUnreadBytes) {
        isBehind = true
        return
      }
      if (isBehind) {
        // The page has missed changes, so subscribe again, which sends the whole tree first.
        isBehind = false
        unfollow()
        unfollow = follow()
        return
      }
      response.write(`data: ${visibleJson(change)}\n\n`)
    }
    let unfollow = follow()
    response.once('close', () => {
      unfollow()
    })
  }

  async #post(path: string, request: IncomingMessage): Promise<Answer> {
    const { passes, whyNoCode, act } = this.needs
    const body = await bodyOf(request)
    if (body === undefined) return [400, { error: `send JSON of at most ${maxBodyBytes} bytes` }]
    if (path === '/tree/code') {
      const refusal = whyNoCode(request)
      const scope = body['operator'] === true ? 'operator' : 'status'
      return refusal === undefined ? [200, { code: passes.newCode(scope), scope }] : [403, { error: refusal }]
    }
    if (path === '/tree/pass') {
      const pass = await passes.trade(String(body['code']))
      return pass === undefined
        ? [403, { error: 'this code is already used or has expired: request a new one' }]
        : [200, { pass }]
    }
    if (act === undefined) return [404, { error: 'this page is read-only' }]
    if (!passes.has(bearerOf(request))) return [403, { error: 'open the URL that jwp printed to do this' }]
    const whyNot = await act(String(body['does']), String(body['name']))
    return whyNot === undefined ? [200, {}] : [409, { error: whyNot }]
  }
}

/**
 * Why this request may not see the tree without a pass. A server with a token does not trust loopback, since a local
 * proxy would forward any client's requests.
 */
export function whyNoTree(request: IncomingMessage, access: HttpAccessOptions): string | undefined {
  if (access.token !== undefined && bearerOf(request) === undefined) return 'this server requires its token'
  return whyNoAccess(request, access)
}

/** The parsed JSON body, or undefined if it is too long or not an object. */
async function bodyOf(request: IncomingMessage): Promise<Record<string, unknown> | undefined> {
  try {
    const text = await readBody(request, maxBodyBytes)
    const value = JSON.parse(text === '' ? '{}' : text) as unknown
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined
  } catch {
    return undefined
  }
}

function end(request: IncomingMessage, response: ServerResponse, [code, value]: Answer): void {
  request.resume()
  if (response.destroyed) return
  response.writeHead(code, { 'content-type': 'application/json', 'x-content-type-options': 'nosniff' })
  response.end(`${JSON.stringify(value)}\n`)
}
