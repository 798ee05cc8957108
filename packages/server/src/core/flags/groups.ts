/** The sections of `jwp server --help`. */
export const groups = {
  secrets: 'secret',
  storage: 'storage',
  tree: 'tree',
  clients: 'client',
  accounts: 'account',
  growth: 'growth',
} as const
