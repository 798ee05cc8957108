/**
 * Rules for user names, against spoofing. A name is rejected, never normalised, if it has invisible characters, affects
 * surrounding text, or differs from another only by encoding. Names can therefore be compared without Unicode
 * knowledge.
 */
import { anonymous } from '@jwp/protocol'

/** Control, format (zero-width, direction), unpaired surrogates, private use, unassigned. */
const invisible = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u{2800}]/u
/** Any space but U+0020. */
const otherSpace = /(?! )\p{Zs}/u
/** A combining mark would attach to the text before the name. */
const leadingMark = /^\p{M}/u
/**
 * Scripts with homoglyphs, such as Cyrillic А and Latin A. Real names do not mix these, though they mix others, such as
 * Japanese and Latin.
 */
const alikeScripts = [
  /\p{Script=Latin}/u,
  /\p{Script=Cyrillic}/u,
  /\p{Script=Greek}/u,
  /\p{Script=Armenian}/u,
  /\p{Script=Cherokee}/u,
  /\p{Script=Coptic}/u,
]

/** @returns the error, phrased to follow the name; undefined if valid */
export function whyNoName(username: string): string | undefined {
  if (invisible.test(username)) return 'cannot be registered: it contains invisible characters'
  if (otherSpace.test(username) || username.trim() !== username)
    return 'cannot be registered: it has leading, trailing or non-ASCII spaces'
  if (leadingMark.test(username)) return 'cannot be registered: it begins with a combining mark'
  if (username.normalize('NFKC') !== username)
    return `cannot be registered: its characters have a simpler form (Unicode NFKC), ${JSON.stringify(username.normalize('NFKC'))}`
  if (alikeScripts.filter((script) => script.test(username)).length > 1)
    return 'cannot be registered: it mixes letters of scripts that look alike'
  if (username.toLowerCase() === anonymous) return 'cannot be registered'
  return undefined
}

/** @returns the error; undefined if valid */
export function whyNoSecret(secret: string): string | undefined {
  return /[\p{Cc}\p{Cs}]/u.test(secret) ? 'a secret must not contain control characters' : undefined
}
