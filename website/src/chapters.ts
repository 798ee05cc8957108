/** What the site's menu has, in order. What no chapter names, and some page leads to, is on the site all the same. */

export interface Chapter {
  readonly title: string
  /** Files and folders of the checkout, with another name for the menu where the page's own title is long. */
  readonly pages: readonly (string | readonly [source: string, name: string])[]
  /** Closed unless one is on a page of it. */
  readonly isAside?: boolean
}

export const home = 'README.md'

/** Pages of the reference are made from source, into this folder. */
export const referenceFolder = 'reference'

export const chapters: readonly Chapter[] = [
  {
    title: 'Begin',
    pages: [
      [home, 'What JWP is, and first steps'],
      'docs/playground.md',
      ['packages/client/README.md', 'The client library'],
      'docs/topics.md',
      'docs/browser.md',
      'examples/README.md',
    ],
  },
  {
    title: 'Run a network',
    pages: [
      'docs/operations.md',
      'docs/deploy.md',
      'docs/security.md',
      'docs/accounts.md',
      'docs/data-folder.md',
      'docs/live-page.md',
      'docs/chaos.md',
    ],
  },
  {
    title: 'Look up',
    pages: [
      [`${referenceFolder}/README.md`, 'API of @jwp/client'],
      ['packages/cli/README.md', 'The command line'],
      ['docs/protocol.md', 'The wire: every message'],
      ['docs/failure-model.md', 'The failure model'],
    ],
  },
  {
    title: 'Understand it',
    pages: [
      'docs/algorithm.md',
      'ARCHITECTURE.md',
      'docs/performance.md',
      'docs/growth.md',
      'docs/soak.md',
      ['docs/decisions/', 'Decisions'],
    ],
  },
  {
    title: 'Teach and learn',
    pages: [
      ['docs/class/README.md', 'Six labs'],
      'docs/class/1-ordering.md',
      'docs/class/2-replication.md',
      'docs/class/3-failure-detection.md',
      'docs/class/4-elections.md',
      'docs/class/5-partitions.md',
      'docs/class/6-exactly-once.md',
      'docs/class/answers.md',
    ],
    isAside: true,
  },
  {
    title: 'The project',
    pages: ['CHANGELOG.md', 'CONTRIBUTING.md', ['SECURITY.md', 'Reporting a weakness'], 'CODE_OF_CONDUCT.md'],
    isAside: true,
  },
]

/** Guides that are newer than this list: they stand at the end of the menu. */
export function chaptersWith(guides: readonly string[]): readonly Chapter[] {
  const named = new Set(chapters.flatMap(({ pages }) => pages.map((page) => sourceOf(page))))
  const rest = guides.filter((guide) => !named.has(guide))
  return rest.length === 0 ? chapters : [...chapters, { title: 'More', pages: rest }]
}

export const sourceOf = (page: Chapter['pages'][number]): string =>
  typeof page === 'string' ? page : page[0]
