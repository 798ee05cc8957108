/** Recognises a value that its author expected a shell or a template to replace. */
import type { Option } from '@jwp/protocol/options'
import { isCommand, isPath } from './given-value.js'

const inBraces = /\$\{[\w.]+[-}:?]/
/** A name that mixes both letter cases and digits is more likely a random secret that begins with a dollar sign. */
const wholeValue =
  /^(?:\$(?:[A-Z_][A-Z\d_]*|[a-z_][a-z\d_]*|[A-Za-z_]+|env:\w+|\([^()]+\))|%[A-Z_][A-Z\d_]*%|\{\{.+\}\})$/
/** Not applied to secrets, which may have a dollar sign anywhere. */
const partOfValue = /\$[A-Z_][A-Z\d_]+\b|\$\(\w|\{\{/
const startOfPath = /^(?:\$\w|%\w+%)/

export function namesVariable(option: Option, text: string): boolean {
  if (isCommand(option)) return false
  if (inBraces.test(text) || wholeValue.test(text.trim())) return true
  if (option.kind.isSecret) return false
  return partOfValue.test(text) || (isPath(option, text) && startOfPath.test(text))
}
