/** The page's state in the URL's hash, such as `#clients?search=lamp`. The hash works behind any proxy prefix. */
export const views = ['servers', 'clients', 'topics', 'groups'] as const
export type View = (typeof views)[number]

/** A parameter that is undefined is left out. */
export type Params = Readonly<Record<string, string | undefined>>

export interface Route {
  readonly view: View
  readonly params: Params
}

export function routeOf(hash: string): Route {
  const [name, query] = hash.replace(/^#/, '').split(/\?(.*)/s)
  const given = [...new URLSearchParams(query)].filter(([, value]) => value !== '')
  return { view: views.find((view) => view === name) ?? 'servers', params: Object.fromEntries(given) }
}

export function withQuery(path: string, params: Params): string {
  const given = Object.entries(params).filter((entry): entry is [string, string] => entry[1] !== undefined)
  // Slashes are legal in a query, and keep topics readable.
  const query = new URLSearchParams(given).toString().replaceAll('%2F', '/')
  return query === '' ? path : `${path}?${query}`
}

export const hashOf = (view: View, params: Params = {}): string => withQuery(`#${view}`, params)

/** The same view with some parameters changed. */
export const changed = ({ view, params }: Route, changes: Params): string =>
  hashOf(view, { ...params, ...changes })
