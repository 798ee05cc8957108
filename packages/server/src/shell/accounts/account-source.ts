/** An external authentication backend, which gives one response to each JSON request. */
export interface AccountSource {
  /**
   * Rejects with a message for the log if there is no response within `withinMs`.
   * @param check throws for an invalid response; used by backends that must keep requests and responses in step
   */
  ask(request: string, withinMs: number, check?: (answer: string) => unknown): Promise<string>
  /** Called when the server shuts down. */
  end(): void
}

/** The maximum size of a response, in bytes. */
export const maxResponseBytes = 65_536
