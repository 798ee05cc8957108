/** Validates requests and answers against `docs/reference/operator-api.yaml`. */
import { readFileSync } from 'node:fs'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { parse } from 'yaml'

type Node = Record<string, unknown>

export interface Operation {
  readonly parameters?: readonly { readonly name?: string; readonly $ref?: string }[]
  readonly responses: Record<string, { readonly $ref?: string; readonly content?: Node }>
}

export const api = parse(
  readFileSync(new URL('../../../docs/reference/operator-api.yaml', import.meta.url), 'utf8'),
) as { paths: Record<string, Record<string, Operation>> }

/**
 * Makes the schemas reject undocumented fields, which the OpenAPI file allows so that newer servers can add some.
 * Objects that have `additionalProperties`, or list no properties at all, still accept any field.
 */
function close(node: unknown): void {
  if (typeof node !== 'object' || node === null) return
  Object.values(node).forEach(close)
  const {
    schema,
    items,
    properties = {},
  } = node as { schema?: Node; items?: Node; properties?: Record<string, Node> }
  for (const used of [schema, items, ...Object.values(properties)])
    if (used && ['$ref', 'properties', 'oneOf'].some((key) => key in used))
      used['unevaluatedProperties'] = false
}

close(api)
const ajv = new Ajv2020({ strict: false, allErrors: true }).addSchema(api, 'api')

function faultsAt(pointer: string, mediaType: string, value: unknown): string[] {
  const validate = ajv.getSchema(`api${pointer}/content/${mediaType.replace('/', '~1')}/schema`)
  if (validate === undefined) return [`${pointer} describes no ${mediaType}`]
  if (validate(value) === true) return []
  return validate.errors!.map(
    ({ instancePath, message, params }) => `${instancePath} ${message} ${JSON.stringify(params)}`,
  )
}

const pointerTo = (method: string, path: string): string => `#/paths/${path.replaceAll('/', '~1')}/${method}`

export function requestFaults(method: string, { pathname, searchParams }: URL, body?: object): string[] {
  const { parameters = [] } = api.paths[pathname]![method]!
  const names = parameters.map(({ name, $ref }) => name ?? $ref!.split('/').at(-1))
  return [
    ...[...searchParams.keys()].filter((name) => !names.includes(name)).map((name) => `no parameter ${name}`),
    ...(body ? faultsAt(`${pointerTo(method, pathname)}/requestBody`, 'application/json', body) : []),
  ]
}

export function answerFaults(
  method: string,
  path: string,
  { status, headers }: Response,
  value: unknown,
): string[] {
  const pointer =
    api.paths[path]![method]!.responses[status]?.$ref ?? `${pointerTo(method, path)}/responses/${status}`
  return faultsAt(pointer, headers.get('content-type')!, value)
}
