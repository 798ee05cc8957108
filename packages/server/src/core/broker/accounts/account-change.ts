/** An operator's change to an account. */
export type AccountChange = {
  readonly username: string
  /** The operator. */
  readonly by: string
} & (
  | { readonly does: 'ban' | 'kick'; readonly why?: string | undefined }
  | { readonly does: 'unban' | 'delete' }
  | { readonly does: 'add' | 'passwd'; readonly secret: string }
)
