/** A promise that is settled from outside. */

export type Settle = (error?: Error) => void

export function deferred(): [Promise<void>, Settle] {
  let settle: Settle = () => undefined
  const promise = new Promise<void>((resolve, reject) => {
    settle = (error) => (error === undefined ? resolve() : reject(error))
  })
  return [promise, settle]
}
