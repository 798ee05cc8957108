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
      'docs/start/playground.md',
      ['packages/client/README.md', 'The client library'],
      'docs/build/topics.md',
      'docs/build/browser.md',
      'examples/README.md',
    ],
  },
  {
    title: 'Run a network',
    pages: [
      'docs/operate/servers.md',
      'docs/operate/deployment.md',
      'docs/operate/security.md',
      'docs/operate/authentication.md',
      'docs/operate/storage.md',
      'docs/operate/live-page.md',
      'docs/internals/testing.md',
    ],
  },
  {
    title: 'Look up',
    pages: [
      [`${referenceFolder}/README.md`, 'API of @jwp/client'],
      ['packages/cli/README.md', 'The command line'],
      ['docs/reference/client-protocol.md', 'The wire: every message'],
      ['docs/reference/guarantees.md', 'The failure model'],
    ],
  },
  {
    title: 'Understand it',
    pages: [
      'docs/internals/replication.md',
      'ARCHITECTURE.md',
      'docs/reference/benchmarks.md',
      'docs/reference/growth.md',
      'docs/internals/soak.md',
      ['docs/internals/decisions/', 'Decisions'],
    ],
  },
  {
    title: 'Teach and learn',
    pages: [
      ['docs/course/README.md', 'Six labs'],
      'docs/course/1-ordering.md',
      'docs/course/2-replication.md',
      'docs/course/3-failure-detection.md',
      'docs/course/4-elections.md',
      'docs/course/5-partitions.md',
      'docs/course/6-exactly-once.md',
      'docs/course/answers.md',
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
