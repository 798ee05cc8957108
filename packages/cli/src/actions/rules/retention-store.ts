/** Reads and changes a cluster's retention policies through the operator API. */
import { policyFlags } from '@jwp/protocol'
import type { OperatorClient } from '../../shared/access/operator-answer.js'
import { normalised, retentionFormat } from './retention-file.js'
import { planRetention, type Policy } from './retention-plan.js'
import type { RuleStore } from './rule-store.js'

/** A policy's limits as the server lists them, with null for no limit. */
type Limits = Readonly<Record<'ageMs' | 'messages' | 'bytes', number | null>>

export interface Listing {
  readonly policies: readonly (Limits & { readonly filter: string })[]
  readonly default: Limits
}

export const retentionStore = (server: OperatorClient, by: string): RuleStore<Policy> => ({
  format: retentionFormat,
  describe: (policy) =>
    `${policy.filter} ${policyFlags(policy).replace(String(Number.MAX_SAFE_INTEGER), 'unlimited')}`,
  plan: planRetention,
  async list() {
    const { policies } = await server.ask<Listing>('/retention')
    return policies.map(({ filter, ageMs, messages, bytes }) =>
      normalised({
        filter,
        ageMs: ageMs ?? undefined,
        messages: messages ?? undefined,
        bytes: bytes ?? undefined,
      }),
    )
  },
  commit: ({ key, after }) =>
    server.ask('/retention', { does: after === undefined ? 'remove' : 'set', filter: key, ...after, by }),
})
