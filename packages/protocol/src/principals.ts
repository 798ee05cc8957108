/** The principal of an ACL rule, as an operator writes it. */
import { whyNobody, type AccessBody } from './access.js'
import { withOddSpace } from './options/odd-spaces.js'
import { anonymous } from './client-commands.js'

const groups = ['everyone', anonymous, 'users']
const maxLength = 1_024
const exactly = 'to mean exactly this name, put it in double quotes after user:'

/** Names that can be stored, but are almost certainly mistakes. A deny rule for one would stop nobody. */
const mistakes: readonly (readonly [RegExp, string])[] = [
  [
    /[\s,;|&+]user\s?:|[,;|]\s?(?:everyone|anonymous|users)$/i,
    'a rule is for one principal: write a rule for each',
  ],
  [/^\*|\*$|^(?:[+#]|\{user\}|%u)$/, 'a user name has no wildcards: write users for all named users'],
  [/^\$[A-Z_][A-Z\d_]*$|\$\{\w+\}/, `variables are not expanded; ${exactly}`],
  [/^['"<[{\u2018-\u201f].*['">\]}\u2018-\u201f]$/s, `write the name without quotes or brackets; ${exactly}`],
  [/^[,;:]|[,;]$/, `the name has a stray separator; ${exactly}`],
  [
    /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/u,
    'no user name has invisible characters or unusual spaces',
  ],
]

type Purpose = Pick<AccessBody, 'may' | 'verdict'>

/**
 * The stored form of a principal. Letter case in keywords and spaces around a name do not count, since no name begins
 * or ends with one. A name in double quotes, as in JSON, is taken as it is.
 * @throws Error that says what to write instead
 */
export function readPrincipal(typed: string, purpose: Purpose): string {
  const text = typed.trim()
  if (groups.includes(text.toLowerCase())) return text.toLowerCase()
  const name = nameIn(text).normalize('NFC')
  const quoted = unquoted(nameIn(text))
  const who = `user:${quoted ?? name}`
  const whyNot = whyNoStoredPrincipal(who) ?? (quoted === undefined ? mistakeIn(name, purpose) : undefined)
  if (whyNot !== undefined) throw new Error(withOddSpace(whyNot, text))
  return who
}

const nameIn = (typed: string): string => (/^\s*user\s*:(.*)$/is.exec(typed)?.[1] ?? '').trim()

function mistakeIn(name: string, { may, verdict }: Purpose): string | undefined {
  // An allow rule that matches no client reserves a group's name, and `jwp access apply` relies on that.
  if (name.toLowerCase() === anonymous && (may !== 'group' || verdict === 'deny'))
    return 'clients without a name are not a user: write anonymous'
  const simpler = name.normalize('NFKC')
  return (
    mistakes.find(([pattern]) => pattern.test(name))?.[1] ??
    (simpler === name ? undefined : `no user name has these characters: write ${JSON.stringify(simpler)}`)
  )
}

export const whyNoStoredPrincipal = (who: string): string | undefined =>
  who.length > maxLength ? 'the user name is too long' : whyNobody(who)

/** Writes a stored principal so that `readPrincipal` returns it unchanged. */
export function principalText({ who, ...purpose }: Purpose & Pick<AccessBody, 'who'>): string {
  try {
    if (readPrincipal(who, purpose) === who) return who
  } catch {
    // It needs the quotes.
  }
  return `user:${JSON.stringify(who.slice('user:'.length))}`
}

/**
 * The names that a principal would list, if it were a list: `user:lamp, door`. It may also be one name, such as
 * `user:Doe, Jane`, so only the cluster's users can tell. Undefined if there is no such doubt.
 */
export function listedNames(typed: string): { readonly whole: string; readonly parts: string[] } | undefined {
  const whole = nameIn(typed).normalize('NFC')
  if (!/[,;]/.test(whole) || unquoted(whole) !== undefined) return undefined
  return { whole, parts: [...new Set(whole.split(/[,;]/).flatMap((part) => part.trim() || []))] }
}

export const listOfUsers = (first: string): string =>
  `a rule is for one principal, and ${JSON.stringify(first)} is a user: write a rule for each; ${exactly}`

function unquoted(name: string): string | undefined {
  try {
    return name.startsWith('"') ? (JSON.parse(name) as string) : undefined
  } catch {
    return undefined
  }
}
