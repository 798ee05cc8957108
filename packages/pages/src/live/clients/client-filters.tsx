/** The controls that narrow the list of clients. */
import { useEffect, useState } from 'preact/hooks'
import { Text } from '../operator/text.js'
import { changed, type Params, type Route } from '../route.js'
import { protocolNames } from './client-parts.js'

/** A search asks every server, so it waits for a pause in typing. */
const typingPauseMs = 300

export function ClientFilters({ route }: { readonly route: Route }) {
  const { search = '', state = '', protocol = '', lagging, topic } = route.params
  const hashWith = (changes: Params): string => changed(route, { ...changes, cursor: undefined })
  const set = (name: string, value: string): void => location.assign(hashWith({ [name]: value || undefined }))

  // The search text being typed, or undefined to show the one in the URL.
  const [draft, setDraft] = useState<string>()
  useEffect(() => {
    if (draft === undefined) return undefined
    if (draft === search) return setDraft(undefined)
    const timer = setTimeout(() => {
      // Add a browser history entry when a search starts, and replace that entry as the user keeps typing.
      location[search === '' ? 'assign' : 'replace'](hashWith({ search: draft || undefined }))
    }, typingPauseMs)
    return () => clearTimeout(timer)
  }, [draft, route])

  return (
    <div class="fields" role="search">
      <input
        type="search"
        aria-label="Search clients"
        placeholder="Id, user or address"
        autocapitalize="off"
        spellcheck={false}
        value={draft ?? search}
        onInput={({ currentTarget }) => setDraft(currentTarget.value)}
      />
      <select aria-label="State" value={state} onChange={(event) => set('state', event.currentTarget.value)}>
        <option value="">Connected</option>
        <option value="offline">Offline</option>
        <option value="all">Any state</option>
      </select>
      <select
        aria-label="Protocol"
        value={protocol}
        onChange={(event) => set('protocol', event.currentTarget.value)}
      >
        <option value="">Any protocol</option>
        {Object.entries(protocolNames).map(([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </select>
      <label class="check">
        <input
          type="checkbox"
          checked={lagging === 'true'}
          onChange={(event) => set('lagging', event.currentTarget.checked ? 'true' : '')}
        />
        Lagging
      </label>
      {topic !== undefined && (
        <p>
          Subscribed to <Text of={topic} /> (<a href={hashWith({ topic: undefined })}>any topic</a>)
        </p>
      )}
    </div>
  )
}
