/** Tells other nodes, and later replays, which sockets have missed a command that could not be published. */
import type { Command } from './messages.js'
import { Overflow, type Outbox } from './outbox.js'

type Loss = Extract<Command, { kind: 'lost' | 'gap' }>

const retryMs = 1_000
const maxRooms = 1_000

export class Losses {
  /** Losses that are not in the log yet, by the topic of their namespace. */
  readonly unannounced = new Map<string, Loss>()

  constructor(
    private readonly outbox: Outbox,
    private readonly isOpen: () => boolean,
  ) {}

  /**
   * Records and announces that a command could not be published. If the outbox overflowed, the affected clients are
   * made to reconnect, so that they notice the loss. For an invalid or denied event they are not, since it would only
   * fail again.
   * @returns undefined if no socket misses anything
   */
  add(topic: string, command: Command, error: unknown): Loss | undefined {
    if (!('to' in command) || command.to.flags?.volatile) return undefined
    const { rooms, except } = command.to
    const loss = { kind: 'lost', to: { rooms, except }, reconnect: error instanceof Overflow } as const
    const earlier = this.unannounced.get(topic)
    this.unannounced.set(topic, earlier === undefined ? loss : union(earlier, loss))
    if (earlier === undefined) void this.#announce(topic)
    return loss
  }

  async #announce(topic: string): Promise<void> {
    for (let loss; (loss = this.unannounced.get(topic)) && this.isOpen();) {
      try {
        await this.outbox.publish(topic, loss)
        if (this.unannounced.get(topic) === loss) this.unannounced.delete(topic)
      } catch {
        await new Promise((resolve) => setTimeout(resolve, retryMs).unref())
      }
    }
  }
}

/** Without rooms, a target means everyone. */
function union(a: Loss, b: Loss): Loss {
  const rooms = a.to.rooms.length && b.to.rooms.length ? [...new Set([...a.to.rooms, ...b.to.rooms])] : []
  const to = { rooms: rooms.length > maxRooms ? [] : rooms, except: [] }
  return { kind: 'lost', to, reconnect: a.reconnect === true || b.reconnect === true }
}
