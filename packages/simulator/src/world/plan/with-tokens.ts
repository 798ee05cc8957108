/** The same run with external authentication: library clients log in with tokens, and no client can register. */
import type { ClientPlan, WorldPlan } from './world-plan.js'

export function withTokens(plan: WorldPlan): WorldPlan {
  const clients = plan.clients.filter(({ program }) => program !== 'visitor').map(withToken)
  const tokenPlan = { ...plan, clients, hasTokens: true }
  delete tokenPlan.users
  delete tokenPlan.rooms
  delete tokenPlan.members
  return tokenPlan
}

function withToken(plan: ClientPlan): ClientPlan {
  if (plan.program === 'library' && plan.topics === undefined)
    return { ...plan, username: `bearer-of-${plan.name}` }
  const anonymous = { ...plan }
  delete anonymous.username
  return anonymous
}
