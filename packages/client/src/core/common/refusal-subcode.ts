/** Reads the subcode of a server's refusal. No other module of the client looks at an error's text. */
import { refusalSubcodes, type RefusalCode, type RefusalSubcode } from '@jwp/protocol'
import { infoOf, type Fields } from './server-lines.js'

/** Servers of release 1e06946f send no subcode, so their code and text stand for it. */
const releasedTexts: readonly (readonly [code: RefusalCode, text: string, subcode: RefusalSubcode])[] = [
  ['unavailable', 'no committing root', 'no-root'],
  ['bad-session', 'predates the restore', 'restored'],
  ['bad-token', 'is for a user other than', 'other-user'],
  ['no-room', 'a new session cannot publish', 'publisher-quota'],
]

export function subcodeOf(fields: Fields): RefusalSubcode | undefined {
  if (fields['subcode'] !== undefined) return refusalSubcodes.find((each) => each === fields['subcode'])
  const info = infoOf(fields)
  return releasedTexts.find(([code, text]) => code === fields['code'] && info.includes(text))?.[2]
}
