/** Whoever knows accounts outside of the network: gets one question as JSON, and gives one answer. */
export interface AccountSource {
  /**
   * Rejects when there is no answer, with words for the log. After `withinMs` nobody waits any more.
   * @param check throws for a text that is no answer: for sources that must know, to stay in step
   */
  ask(question: string, withinMs: number, check?: (answer: string) => unknown): Promise<string>
  /** The server ends. */
  end(): void
}

/** More than that is no answer, in bytes. */
export const longestAnswer = 65_536
