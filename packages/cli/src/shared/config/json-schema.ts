/** The JSON Schema of a configuration file, for completion and checks in editors. */
import { defaultInWords, helpInWords, type Option } from '@jwp/protocol/options'
import { keysOf } from './config-file.js'
import { booleanWords, isBoolean, isList } from './given-value.js'
import type { Service } from './services.js'

export function jsonSchemaOf(service: Service): object {
  const properties = keysOf(service).map((option): [string, object] => [
    option.flag,
    {
      description: `${helpInWords(option)}${option.required ? '' : ` Default: ${defaultInWords(option)}.`}`,
      ...typeOf(option),
    },
  ])
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: `Configuration of jwp ${service}`,
    type: 'object',
    properties: { $schema: { type: 'string' }, ...Object.fromEntries(properties) },
    additionalProperties: false,
  }
}

function typeOf(option: Option): object {
  const { kind, min, max } = option
  if (isBoolean(option)) return { enum: [true, false, 1, 0, ...booleanWords.true, ...booleanWords.false] }
  if (kind.choices !== undefined) return { enum: kind.choices }
  const text = { anyOf: [{ type: 'string', minLength: 1 }, { type: 'number' }] }
  if (isList(option)) return { anyOf: [{ type: 'array', items: text }, ...text.anyOf] }
  if (kind.placeholder === '<port>') return { type: 'integer', minimum: 1, maximum: 65_535 }
  if (kind.unit === undefined) return text
  const least = kind.complaint(0) === undefined ? 0 : 1
  const number = { type: 'integer', minimum: min ?? least, ...(max !== undefined && { maximum: max }) }
  if (kind.placeholder === '<time>')
    return {
      anyOf: [
        { ...number, maximum: 0 },
        { type: 'string', pattern: '^(0|\\d+(\\.\\d+)? ?[A-Za-z]+)$' },
      ],
    }
  if (option.otherwise === 'unlimited') return { anyOf: [number, { const: 'unlimited' }] }
  const hasUnits = kind.placeholder === '<size>'
  return hasUnits ? { anyOf: [number, { type: 'string', pattern: '^\\d+(\\.\\d+)? ?[A-Za-z]*$' }] } : number
}
