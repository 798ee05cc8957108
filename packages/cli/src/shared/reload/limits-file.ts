/** `--limits-file`: limits that an operator may change while the server runs. */
import { flagName, shownBriefly, type GivenOptions, type Option } from '@jwp/protocol/options'
import { liveOptions, serverOptions } from '@jwp/server/options'
import { valueOfText } from '../config/given-value.js'
import { failureAt, interpretText, readBounded, type FileLimits } from '../config/text-file.js'
import { CliFailure } from '../failure/cli-failure.js'

export type Limits = GivenOptions<typeof liveOptions>

const advice = 'write one limit per line, such as max-rate=100'

const fileLimits: FileLimits = { mebibytes: 1, lines: 20_000 }

/** @throws CliFailure that says which line is wrong, and why */
export function readLimits(path: string): Limits {
  return interpretText(bytesIn(path), path, fileLimits, (text) => limitsIn(text, path))
}

function limitsIn(text: string, path: string): Limits {
  const limits: Record<string, unknown> = {}
  const options = Object.entries<Option>(liveOptions)
  for (const [at, line] of text.split('\n').entries()) {
    const wrong = (info: string): CliFailure => failureAt(path, at + 1, info, advice)
    const content = line.split('#', 1)[0]!.trim()
    if (content === '') continue
    const [, flag = content, rest = ''] = /^-{0,2}([\w-]+)([\s=:].*)?$/s.exec(content) ?? []
    const [name, option] = options.find(([, each]) => each.flag === flag.toLowerCase()) ?? []
    if (name === undefined || option === undefined) throw wrong(whyNot(flag))
    const value = rest.replace(/^\s*[=:]?\s*/, '').replace(/^(["'])(.*)\1$/, '$2')
    if (value === '') throw wrong(`${flag} requires a value: ${flag}=100`)
    try {
      limits[name] = valueOfText(option, value)
    } catch (error) {
      throw wrong(`${flag}: ${(error as Error).message}`)
    }
  }
  return limits
}

function whyNot(flag: string): string {
  const known = Object.values<Option>(serverOptions).find((option) => option.flag === flag)
  const reloadable = Object.values<Option>(liveOptions).map((option) => option.flag)
  return known === undefined
    ? `unknown limit ${shownBriefly(flag)}: expected ${reloadable.join(', ')}`
    : `${flagName(known)} cannot be reloaded (only ${reloadable.join(', ')} can): pass it as a flag`
}

function bytesIn(path: string): Buffer {
  try {
    // A server has no standard input to reread, so `-` is a file like any other.
    return readBounded(path === '-' ? './-' : path, fileLimits)
  } catch (error) {
    throw CliFailure.usage(`cannot read the limits file ${path}: ${(error as Error).message}`, advice)
  }
}
