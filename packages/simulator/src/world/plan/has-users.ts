/** Whether the plan has users whose presence is checked: intermittently connected users, or named library clients. */
import type { WorldPlan } from './world-plan.js'

export function hasUsers({ users = [], clients }: WorldPlan): boolean {
  return (
    users.length > 0 ||
    clients.some(({ program, username }) => program === 'library' && username !== undefined)
  )
}
