/** Client-side search over all pages. The index is loaded when the search field is first used. */
import MiniSearch, { type SearchResult } from 'minisearch'

/** An index entry, as written by `website/src/search-index.ts`. */
type Entry = readonly [address: string, page: string, heading: string, words: string]

const mostResults = 12
const charactersAround = 60
/** Ranks the API reference below the guides, which are the better starting point. */
const weightOfReference = 0.5

export function addSearch(place: HTMLElement, home: URL): void {
  const input = document.createElement('input')
  input.type = 'search'
  input.placeholder = 'Search'
  input.setAttribute('aria-label', 'Search all pages')
  const state = document.createElement('p')
  state.setAttribute('role', 'status')
  const list = document.createElement('ol')
  const results = document.createElement('div')
  results.className = 'results'
  results.hidden = true
  results.append(state, list)
  place.append(input, results)

  let index: Promise<MiniSearch<Found>> | undefined
  const begin = (): Promise<MiniSearch<Found>> => (index ??= loadIndex(home))
  const show = async (): Promise<void> => {
    const query = input.value.trim()
    results.hidden = query === ''
    if (query === '') return
    const found = (await begin()).search(query).slice(0, mostResults)
    // The query changed while the index was loading.
    if (input.value.trim() !== query) return
    list.replaceChildren(...found.map((result) => itemOf(result, home)))
    state.textContent = found.length === 0 ? `Nothing has “${query}”.` : ''
  }

  input.addEventListener('focus', () => void begin())
  input.addEventListener('input', () => void show())
  place.addEventListener('keydown', (event) => {
    const links = [input, ...list.querySelectorAll('a')]
    const at = links.indexOf(document.activeElement as HTMLInputElement)
    if (event.key === 'ArrowDown') links[at + 1]?.focus()
    else if (event.key === 'ArrowUp') links[at - 1]?.focus()
    else if (event.key === 'Enter' && at === 0) links[1]?.click()
    else if (event.key === 'Escape') {
      results.hidden = true
      input.focus()
    } else return
    event.preventDefault()
  })
  document.addEventListener('keydown', (event) => {
    const isTyping = event.target instanceof HTMLInputElement
    if (event.key !== '/' || event.ctrlKey || event.metaKey || event.altKey || isTyping) return
    event.preventDefault()
    input.focus()
  })
  document.addEventListener('click', ({ target }) => {
    if (!place.contains(target as Node) || target instanceof HTMLAnchorElement) results.hidden = true
  })
}

interface Found {
  readonly id: number
  readonly address: string
  readonly page: string
  readonly heading: string
  readonly words: string
}

function loadIndex(home: URL): Promise<MiniSearch<Found>> {
  return new Promise((resolve, reject) => {
    const script = document.createElement('script')
    script.src = new URL('search-index.js', home).href
    script.addEventListener('error', () => {
      reject(new Error('the search index cannot be loaded'))
    })
    Object.assign(globalThis, {
      searchEntries(entries: readonly Entry[]) {
        const index = new MiniSearch<Found>({
          fields: ['heading', 'page', 'words'],
          storeFields: ['address', 'page', 'heading', 'words'],
          searchOptions: {
            boost: { heading: 4, page: 3 },
            prefix: true,
            fuzzy: (term) => (term.length > 4 ? 0.2 : false),
            combineWith: 'AND',
            boostDocument: (_id, _term, stored) =>
              String(stored?.['address']).startsWith('reference/') ? weightOfReference : 1,
          },
        })
        index.addAll(
          entries.map(([address, page, heading, words], id) => ({ id, address, page, heading, words })),
        )
        resolve(index)
      },
    })
    document.head.append(script)
  })
}

function itemOf(result: SearchResult, home: URL): HTMLElement {
  const { address, page, heading, words } = result as unknown as Found
  const link = document.createElement('a')
  link.href = new URL(address, home).href
  const title = document.createElement('b')
  title.textContent = heading === '' ? page : heading
  const where = document.createElement('small')
  where.textContent = heading === '' ? '' : page
  const excerpt = document.createElement('span')
  excerpt.textContent = excerptOf(words, result.terms)
  link.append(title, ' ', where, excerpt)
  const item = document.createElement('li')
  item.append(link)
  return item
}

/** An excerpt around the first matching term, cut at word boundaries. */
function excerptOf(words: string, terms: readonly string[]): string {
  const low = words.toLowerCase()
  const places = terms.map((term) => low.indexOf(term)).filter((place) => place >= 0)
  const at = places.length === 0 ? 0 : Math.min(...places)
  const begin = at < charactersAround ? 0 : words.indexOf(' ', at - charactersAround) + 1
  const end = words.indexOf(' ', at + charactersAround)
  return `${begin > 0 ? '… ' : ''}${words.slice(begin, end === -1 ? undefined : end)}${end === -1 ? '' : ' …'}`
}
