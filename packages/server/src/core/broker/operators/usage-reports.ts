/** The query of `jwp usage`. */
import type { QuotaStatus } from '@jwp/protocol'
import { limitedIn, type Quotas } from '../quotas/quotas.js'

export interface UsageReport extends QuotaStatus {
  /** The users, by descending usage. An empty name stands for usage without a known owner. */
  readonly users: readonly { readonly username: string; readonly used: number }[]
}

const maxUsers = 10

/** @param username undefined: the heaviest users */
export function usageReports(quotas: Quotas, username: string | undefined): UsageReport[] {
  return limitedIn(quotas).map(({ status, usage }) => {
    const amounts =
      username === undefined
        ? [...usage.byUser].sort(([, a], [, b]) => b - a).slice(0, maxUsers)
        : [[username, usage.of(username)] as const]
    return { ...status, users: amounts.map(([username, used]) => ({ username, used })) }
  })
}
