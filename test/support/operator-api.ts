/** Calls the operator API of a test server that was started with `operatorFlags`. */
export const operatorToken = 'the-operator-token-of-the-tests'
export const operatorFlags = ['--operator-token', operatorToken]

/** GET, or POST with a body. */
export async function callApi<Answer = Record<string, unknown>>(
  port: number,
  path: string,
  body?: object,
  token = operatorToken,
): Promise<Answer & { readonly status: number; readonly error?: string }> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { authorization: `Bearer ${token}`, connection: 'close' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  })
  return { ...((await response.json()) as Answer), status: response.status }
}
