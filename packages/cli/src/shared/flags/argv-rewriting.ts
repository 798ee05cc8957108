/**
 * For compatibility with ActivityStreamer, the protocol that JWP extends, some flags have a single dash: `-lp 3781`.
 * Option parsers read `-lp` as `-l -p`, so the command line is rewritten before oclif sees it.
 *
 * A flag is also joined with its value (`-lp 3781` becomes `--lp=3781`), so that a value that starts with a dash (`-s
 * -odd-secret`) is not mistaken for a flag.
 */

export interface KnownFlag {
  readonly takesValue: boolean
  /** The keywords that the flag takes. oclif compares them exactly, so their letter case is corrected here. */
  readonly choices?: readonly string[]
}

export type KnownFlags = ReadonlyMap<string, KnownFlag>

interface FlagToken {
  readonly name: string
  /** The text after `=`, or undefined if the argument has no `=`. */
  readonly joinedValue: string | undefined
}

/** Rewrites the arguments after the command name. Anything but a known flag is left unchanged. */
export function rewriteArgv(words: readonly string[], flags: KnownFlags): string[] {
  const rewritten: string[] = []
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!
    // After a lone `--` nothing is a flag.
    if (word === '--') return [...rewritten, ...words.slice(at)]

    const token = flagTokenOf(word)
    const flag = token && flags.get(token.name)
    if (!token || !flag) {
      rewritten.push(word)
      continue
    }
    const corrected = (value: string): string =>
      flag.choices?.find((each) => each === value.trim().toLowerCase()) ?? value
    if (token.joinedValue !== undefined) {
      rewritten.push(`--${token.name}=${corrected(token.joinedValue)}`)
    } else if (flag.takesValue && at + 1 < words.length) {
      at += 1
      rewritten.push(`--${token.name}=${corrected(words[at]!)}`)
    } else {
      rewritten.push(`--${token.name}`)
    }
  }
  return rewritten
}

function flagTokenOf(word: string): FlagToken | undefined {
  const match = /^--?([A-Za-z][\w-]*)(?:=([\s\S]*))?$/.exec(word)
  return match ? { name: match[1]!, joinedValue: match[2] } : undefined
}
