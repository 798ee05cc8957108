/** The options of `connection.history()`. Without `before` or `after`, the page holds the newest messages. */
export interface HistoryOptions {
  /** Read backwards from a cursor or a time (a Date or Unix milliseconds, exclusive). */
  readonly before?: string | Date | number | undefined
  /** Read forwards from a cursor or a time (inclusive). */
  readonly after?: string | Date | number | undefined
  /** Messages per page, from 1 to 1,000 (default: 50). A page of large messages may have fewer. */
  readonly limit?: number | undefined
  /** Also read messages without a topic (default: false). The list of filters may then be empty. */
  readonly broadcasts?: boolean | undefined
  /** Rejects the call with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}
