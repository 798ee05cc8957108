/** `--limits-file`: limits that an operator may change while the server runs. */
import { readFileSync } from 'node:fs'
import { flagName, readOption, type GivenOptions, type Option } from '@jwp/protocol/options'
import { liveOptions, serverOptions } from '@jwp/server/options'
import { CliFailure } from '../failure/cli-failure.js'

export type Limits = GivenOptions<typeof liveOptions>

const advice = 'write one limit per line, such as max-rate=100'

/** @throws CliFailure that says which line is wrong, and why */
export function readLimits(path: string): Limits {
  const limits: Record<string, unknown> = {}
  for (const [at, line] of textIn(path).split('\n').entries()) {
    const content = line.replace(/#.*/, '').trim()
    if (content === '') continue
    const [, flag = content, value] = /^-{0,2}([\w-]+)\s*[= ]\s*(.*)$/.exec(content) ?? []
    const [name, option] = Object.entries<Option>(liveOptions).find(([, each]) => each.flag === flag) ?? []
    if (name === undefined || option === undefined) throw lineError(path, at, whyNot(flag))
    if (value === undefined) throw lineError(path, at, `${flag} requires a value: ${flag}=100`)
    try {
      limits[name] = readOption(option, value)
    } catch (error) {
      throw lineError(path, at, `${flag}: ${(error as Error).message}`)
    }
  }
  return limits
}

function whyNot(flag: string): string {
  const known = Object.values<Option>(serverOptions).find((option) => option.flag === flag)
  const reloadable = Object.values<Option>(liveOptions).map((option) => option.flag)
  return known === undefined
    ? `unknown limit ${JSON.stringify(flag)}: expected ${reloadable.join(', ')}`
    : `${flagName(known)} cannot be reloaded (only ${reloadable.join(', ')} can): pass it as a flag`
}

function textIn(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    throw CliFailure.usage(`cannot read the limits file ${path}: ${(error as Error).message}`, advice)
  }
}

const lineError = (path: string, at: number, info: string): CliFailure =>
  CliFailure.usage(`${path}, line ${at + 1}: ${info}`, advice)
