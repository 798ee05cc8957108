/** The values of the options that must match on all servers, in the form in which servers compare them. */
import { createHash } from 'node:crypto'
import type { ServerStatus } from '@jwp/protocol'
import {
  flagName,
  secretUrl,
  settingsFrom,
  shellCommand,
  type GivenOptions,
  type Option,
  type Options,
} from '@jwp/protocol/options'

type SharedSetting = NonNullable<ServerStatus['settings']>[number]

const maxShownLength = 200

export function sharedSettings<Defined extends Options>(
  options: Defined,
  given: GivenOptions<Defined>,
): SharedSetting[] {
  const values: Readonly<Record<string, unknown>> = settingsFrom(options, given)
  return Object.entries(options)
    .filter(([, { mustMatch, shouldMatch }]) => mustMatch ?? shouldMatch)
    .filter(([name, { isStored }]) => isStored !== true || values[name] !== undefined)
    .map(([name, option]) => ({
      flag: flagName(option),
      ...compared(option, values[name]),
      ...(option.shouldMatch && { isAdvisory: true }),
    }))
}

function compared({ kind }: Option, value: unknown): Omit<SharedSetting, 'flag'> {
  if (value === undefined) return { value: 'not set' }
  const text = kind.show(value)
  // Ignore directories and file paths in the comparison, since machines may keep the same files and programs in
  // different places.
  if (kind === shellCommand) return hidden(text.trim().replace(/(?<=^|[\s='"])(?:[\w.~$-]*\/)+/g, ''))
  if (kind.isSecret === true || kind === secretUrl || /^https?:\/\//i.test(text)) return hidden(text)
  if (/<(?:file|dir|folder|path)/.test(kind.placeholder ?? '')) return { value: 'a file' }
  return text.length > maxShownLength ? hidden(text) : { value: text }
}

const hidden = (text: string): Omit<SharedSetting, 'flag'> => ({
  value: 'set',
  secret: createHash('sha256').update(text).digest('hex').slice(0, 32),
})
