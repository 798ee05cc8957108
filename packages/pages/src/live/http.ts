/** Requests with this tab's credential. All paths are relative, so that they work behind a proxy prefix. */
const passKey = 'jwp-pass'

export const hasPass = (): boolean => sessionStorage.getItem(passKey) !== null

export function keepPass(pass: string): void {
  sessionStorage.setItem(passKey, pass)
}

export function headers(bearer = sessionStorage.getItem(passKey)): Record<string, string> {
  return bearer === null ? {} : { authorization: `Bearer ${bearer}` }
}

export const post = (path: string, value: object, bearer?: string): Promise<Response> =>
  fetch(path, { method: 'POST', headers: headers(bearer), body: JSON.stringify(value) })

export async function errorOf(response: Response): Promise<string> {
  const { error } = (await response.json().catch(() => ({}))) as { error?: string }
  return error ?? `HTTP status ${response.status}`
}
