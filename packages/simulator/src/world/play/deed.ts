/** The actions of a playground user, as plain data, so that a URL can hold a list of them. */

/** Each action, with its number of arguments. */
export const deeds = {
  /** Kills a server (SIGKILL). */
  kill: 1,
  /** Restarts a dead server with its disk. */
  start: 1,
  /** Restarts a dead server with an empty disk. */
  replace: 1,
  /** `pause` and `wake` send SIGSTOP and SIGCONT to a server. */
  pause: 1,
  wake: 1,
  /** Adds a server. The arguments are its name and its parent. */
  add: 2,
  /** Blocks all traffic between two hosts. */
  cut: 2,
  /** Blocks traffic from the first host to the second. */
  mute: 2,
  /** Multiplies the latency between two hosts by ten. */
  slow: 2,
  /** Restores the link between two hosts. */
  mend: 2,
  /** Partitions a server's subtree and its clients from all other hosts. */
  part: 1,
  /** Restores all links. */
  heal: 0,
  /** A client publishes one message. */
  publish: 1,
  /** `ignore` makes a client stop reading, and `read` makes it continue. */
  ignore: 1,
  read: 1,
  /** A client goes to another server. */
  move: 1,
  /** `blackout` cuts the power to all servers and the clock, and `power` restores it. */
  blackout: 0,
  power: 0,
  /** Sets the publish rate. The argument is the number of messages per second. */
  traffic: 1,
} as const satisfies Readonly<Record<string, number>>

export type Deed = keyof typeof deeds

export interface Act {
  /** Whole milliseconds since the simulation was first displayed. */
  readonly atMs: number
  readonly does: Deed
  readonly to: readonly string[]
}
