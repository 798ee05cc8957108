import { fileURLToPath } from 'node:url'

/** The absolute path of a file in this checkout. */
export const inCheckout = (path: string): string =>
  fileURLToPath(new URL(`../../../../${path}`, import.meta.url))

export const jwpScript = inCheckout('packages/cli/bin/jwp.js')

/** The absolute path of a file in this folder that the compiler does not copy. */
export const besideSource = (path: string): string => inCheckout(`test/support/reference/${path}`)
