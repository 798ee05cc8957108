/** Reads small HTTP bodies: requests of operators and the live page, and responses of the account service. */

/**
 * @param name of the body, for the error
 * @throws Error if the body is too long or is aborted
 */
export async function readBody(
  body: AsyncIterable<Uint8Array>,
  maxBytes: number,
  name = 'the request body',
): Promise<string> {
  const parts: Uint8Array[] = []
  let bytes = 0
  for await (const part of body) {
    bytes += part.length
    if (bytes > maxBytes) throw new Error(`${name} exceeds ${maxBytes} bytes`)
    parts.push(part)
  }
  return Buffer.concat(parts).toString('utf8')
}
