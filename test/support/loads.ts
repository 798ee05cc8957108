/** The distribution of clients over the servers of a real cluster. */
import { eventually } from '@jwp/transport'
import type { RealCluster } from './real-cluster.js'

/** Waits until these servers have `clients` clients in total, and their counts differ by at most two. */
export async function untilEven(
  cluster: RealCluster,
  letters: readonly string[],
  clients: number,
): Promise<void> {
  let last: (number | undefined)[] = []
  try {
    await eventually('the clients are spread evenly', async () => {
      const statuses = await Promise.all(letters.map((letter) => cluster.status(letter)))
      last = statuses.map((status) => status?.clients)
      const loads = last.filter((load) => load !== undefined)
      if (loads.length < letters.length) return undefined
      const isEven = Math.max(...loads) - Math.min(...loads) <= 2
      return isEven && loads.reduce((sum, load) => sum + load, 0) === clients ? true : undefined
    })
  } catch {
    throw new Error(`the ${clients} clients are at ${letters.join(', ')}: ${last.join(', ')}`)
  }
}
