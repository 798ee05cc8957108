/** Spreads the closing of many connections over turns. */
import type { TurnBudget } from '../../base/turn-budget.js'

/** The cost of closing or redirecting a client, including the shell's work on its socket. */
const closingUs = 200
/** So many are closed even in a turn whose budget is spent, or a busy server would keep its clients for long. */
const leastPerTurn = 40

/**
 * Closes as many clients as the turn's budget allows. If some are left, another turn follows at once, in which the
 * caller must call again.
 * @returns whether none is left
 */
export function closeInSteps<Client>(
  budget: Pick<TurnBudget, 'defer' | 'isSpent' | 'spend'>,
  clients: Iterable<Client>,
  close: (client: Client) => void,
): boolean {
  let closed = 0
  for (const client of clients) {
    if (closed++ >= leastPerTurn && budget.isSpent) {
      budget.defer()
      return false
    }
    close(client)
    budget.spend(closingUs)
  }
  return true
}
