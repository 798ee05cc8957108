/**
 * A single-server core with helpers for operator commands. Its fake account provider reads each login token as JSON
 * with the username and ACL rules.
 */
import type { AccessKind, SessionRule, Verdict } from '@jwp/protocol'
import type { ServerEffect, ServerInput, StoredState } from '@jwp/server/core'
import { LoneCore } from './lone-core.js'
import type { Line } from './server-under-test.js'

export type Send = (...commands: object[]) => Line[]

export const tokenOf = (username: string, rules: readonly SessionRule[] = []): string =>
  JSON.stringify({ username, rules })

export const topicsIn = (lines: readonly Line[]): unknown[] =>
  lines.filter(({ command }) => command === 'ACTIVITY_BROADCAST').map(({ topic }) => topic)

export class AclCore {
  readonly lone: LoneCore
  readonly warnings: string[] = []
  #answer: string | undefined

  constructor(access: 'open' | 'closed', restored?: StoredState) {
    const options = { limits: { access }, disk: restored && { restored } }
    this.lone = new LoneCore({ outsideAccounts: true, ...options }, (effect) => this.#execute(effect))
  }

  /** Sets an ACL rule. @returns `done`, or the error text */
  rule(
    verdict: Verdict,
    may: AccessKind,
    filter: string,
    who = 'everyone',
    literal = false,
  ): string | undefined {
    this.#answer = undefined
    this.lone.turn({ type: 'change-access', request: 1, change: { verdict, may, filter, who, literal } })
    return this.#answer
  }

  connect(username: string, more: object = {}, rules: readonly SessionRule[] = []): Send {
    const credentials = username === 'anonymous' ? {} : { username, token: tokenOf(username, rules) }
    const features = ['topics', 'groups', 'history', 'refusals', 'renewal', 'devices']
    return this.lone.connect({ ...credentials, features, ...more })
  }

  #execute(effect: ServerEffect): ServerInput[] {
    if (effect.type === 'answer-operator') this.#answer = effect.info ?? 'done'
    if (effect.type === 'report' && effect.event.event === 'warning') this.warnings.push(effect.event.info)
    if (effect.type !== 'ask-accounts') return []
    const account = JSON.parse(effect.question.token!) as { username: string; rules: SessionRule[] }
    return [
      { type: 'accounts-answered', job: effect.job, answer: { ok: true, ...account, validMs: 3_600_000 } },
    ]
  }
}

/** @returns whether the message was accepted */
export const publish = (say: Send, topic: string, more: object = {}): boolean =>
  !say({ command: 'ACTIVITY_MESSAGE', topic, activity: { topic }, ...more }).some(
    ({ command }) => command === 'NOT_PUBLISHED',
  )
