/** The operator API's batches of new accounts (`POST /users/batch`). */

export const maxUsersPerBatch = 1_000
/** Below nginx's default limit on a request body. */
export const maxBatchBytes = 524_288
/** The most passwords per batch that may need scrypt. More would delay logins, and outlast the request. */
export const maxSlowHashes = 32

export interface CheckedUser {
  /** `same` and `other`: the account exists, with this password or another. */
  readonly state: 'free' | 'same' | 'other' | 'invalid'
  /** What is invalid. */
  readonly error?: string
  readonly isBanned?: boolean
}

export interface BatchCheck {
  /** In the order of the request. The list ends early if comparing the passwords takes long. */
  readonly users: readonly CheckedUser[]
  /** Whether random passwords get the fast hash. False only at a server of 1e06946f below feature level 7. */
  readonly hasFastHash: boolean
  /** How many more accounts the quota allows, if there is one. */
  readonly room?: number
}
