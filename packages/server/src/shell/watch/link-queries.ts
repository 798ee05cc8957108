/**
 * An operator's query on a link between servers. It follows a STATUS with the right secret. The core never sees
 * these messages.
 */

export interface QueryMessage {
  readonly type: 'QUERY'
  readonly id: number
  /** The query as JSON. */
  readonly query: string
}

/** The response to a query, with either the answer as JSON or an error. */
export interface QueryResult {
  readonly type: 'QUERY_RESULT'
  readonly id: number
  readonly answer?: string
  readonly error?: string
}

/** Servers and commands of 1e06946f send no query unless STATUS_RESULT has this field. */
export const takesQueries = { takesQueries: true } as const

const fieldOf = (raw: unknown, name: string): unknown => (raw as Record<string, unknown> | null)?.[name]

export const isQuery = (raw: unknown): raw is QueryMessage =>
  fieldOf(raw, 'type') === 'QUERY' &&
  typeof fieldOf(raw, 'id') === 'number' &&
  typeof fieldOf(raw, 'query') === 'string'

export const isQueryResult = (raw: unknown): raw is QueryResult => fieldOf(raw, 'type') === 'QUERY_RESULT'
