/** Decodes valid UTF-8, also in React Native, which has no `TextDecoder`. */
const decoder = typeof TextDecoder === 'undefined' ? undefined : new TextDecoder('utf-8', { ignoreBOM: true })

export const decodeUtf8 = (bytes: Uint8Array): string =>
  decoder?.decode(bytes) ??
  decodeURIComponent(Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, '0')}`).join(''))
