/** A user's credentials and registration state, shared by all its client processes. */
export class Account {
  readonly username: string
  readonly secret: string
  /** `asked`: a connection ended before REGISTER was answered, so that it may be registered already. */
  state: 'wanted' | 'asked' | 'owned' = 'wanted'
  /** All client processes started for this account, on any device. */
  readonly processes: { readonly isAlive: boolean }[] = []

  constructor(username: string) {
    this.username = username
    this.secret = `secret of ${username}`
  }
}
