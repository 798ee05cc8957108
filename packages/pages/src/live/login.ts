/** Exchanges a login code or the operator token for a pass, this tab's credential. Only the pass is stored. */
import { errorOf, keepPass, post } from './http.js'

export const codeInUrl = (): string | undefined => /^#code=([\w-]+)$/.exec(location.hash)?.[1]

/** A URL from `jwp` has a single-use code, which must not stay in the address bar. */
export async function logInFromUrl(): Promise<void> {
  const code = codeInUrl()
  if (code === undefined) return
  history.replaceState(null, '', location.pathname)
  await trade(code).catch(() => undefined)
}

/** @returns the error, if it fails */
export async function logInAsOperator(token: string): Promise<string | undefined> {
  if (/[^\t\x20-\xff]/.test(token)) return 'wrong operator token'
  try {
    const response = await post('tree/code', { operator: true }, token)
    if (!response.ok) return await errorOf(response)
    return await trade(((await response.json()) as { code: string }).code)
  } catch {
    return 'the server did not answer'
  }
}

async function trade(code: string): Promise<string | undefined> {
  const response = await post('tree/pass', { code })
  if (!response.ok) return errorOf(response)
  keepPass(((await response.json()) as { pass: string }).pass)
  return undefined
}
