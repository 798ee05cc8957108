/** What joining and leaving need from the broker. */

export interface JoiningHost {
  /**
   * The logical clock that orders the resumptions of a session across servers. Parents pass its value on to their
   * children.
   */
  readonly stamps: {
    stampForChildren(): { readonly resumedStamp?: number }
    sawStamp(stamp: number | undefined): void
  }
  /** A server that joined before these are in the log would catch up without them, and admit anyone. */
  readonly settings: { readonly hasUnloggedRestriction: boolean }
  /** The broker's steps in a graceful shutdown. */
  readonly shutdown: {
    begin(): void
    /** Continues the shutdown, and returns whether the host's part is done. */
    advance(): boolean
    nextDeadlineMs(): number | undefined
    /**
     * How long the shutdown has spent closing client connections. This time does not count against the wait for
     * replication.
     */
    readonly closingMs: number
    /** Whether the broker still has entries to publish before the server may stop. */
    readonly isPublishing: boolean
  }
}
