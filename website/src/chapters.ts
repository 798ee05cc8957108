/** The site's menu, in order. Pages that are not listed are still published if another page links to them. */

export interface Chapter {
  readonly title: string
  /** Repository paths, optionally with a shorter title for the menu. */
  readonly pages: readonly (string | readonly [source: string, name: string])[]
  /** Whether the chapter is collapsed unless it contains the current page. */
  readonly isAside?: boolean
}

export const home = 'README.md'

/** The folder for the API reference, which is generated from the source code. */
export const referenceFolder = 'reference'

export const chapters: readonly Chapter[] = [
  {
    title: 'Start',
    pages: [
      [home, 'Overview'],
      'docs/start/quickstart.md',
      'docs/start/concepts.md',
      'docs/start/playground.md',
    ],
  },
  {
    title: 'Build',
    pages: [
      'docs/build/client.md',
      'docs/build/topics.md',
      'docs/build/retained.md',
      'docs/build/rooms.md',
      'docs/build/groups.md',
      'docs/build/requests.md',
      'docs/build/browser.md',
      'docs/build/react.md',
      'docs/build/http.md',
      'docs/build/socket-io.md',
      'docs/build/trpc.md',
      'docs/build/mqtt.md',
      'docs/build/from-mosquitto.md',
      'docs/build/mqtt-conformance.md',
      'docs/build/embedding.md',
      'examples/README.md',
    ],
  },
  {
    title: 'Deploy',
    pages: [
      'docs/operate/deployment.md',
      'docs/operate/checklist.md',
      'docs/operate/strict-mode.md',
      'docs/operate/by-hand.md',
      'docs/operate/clocks.md',
    ],
  },
  {
    title: 'Operate',
    pages: [
      'docs/operate/commands.md',
      'docs/operate/monitoring.md',
      'docs/operate/clients.md',
      'docs/operate/troubleshooting.md',
      'docs/operate/servers.md',
      'docs/operate/configuration.md',
      'docs/operate/scaling.md',
      'docs/operate/storage.md',
      'docs/operate/retention.md',
      'docs/operate/backup.md',
      'docs/operate/upgrades.md',
      'docs/operate/platforms.md',
    ],
  },
  {
    title: 'Secure',
    pages: [
      'docs/operate/security.md',
      'docs/operate/authentication.md',
      'docs/operate/access-control.md',
      'docs/operate/quotas.md',
    ],
  },
  {
    title: 'Reference',
    pages: [
      'docs/reference/guarantees.md',
      ['docs/reference/partitions.md', 'The available mode'],
      'docs/reference/cli.md',
      ['packages/client/README.md', 'Client options'],
      [`${referenceFolder}/README.md`, 'API of @jwp/client'],
      ['docs/reference/operator-api.yaml', 'Operator HTTP API'],
      'docs/reference/limits.md',
      'docs/reference/client-protocol.md',
      'docs/reference/cluster-protocol.md',
      'docs/reference/benchmarks.md',
    ],
  },
  {
    title: 'Internals',
    pages: [
      'ARCHITECTURE.md',
      'docs/internals/replication.md',
      'docs/internals/strict-mode.md',
      'docs/internals/disk-format.md',
      'docs/internals/hot-path.md',
      'docs/internals/mqtt.md',
      'docs/internals/socket-io.md',
      'docs/internals/testing.md',
      ['docs/internals/decisions/', 'Decisions'],
    ],
    isAside: true,
  },
  {
    title: 'Course',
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
    title: 'Project',
    pages: ['CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', 'CODE_OF_CONDUCT.md'],
    isAside: true,
  },
]

/** Appends a final chapter with any guides that the menu does not list. */
export function chaptersWith(guides: readonly string[]): readonly Chapter[] {
  const named = new Set(chapters.flatMap(({ pages }) => pages.map((page) => sourceOf(page))))
  const rest = guides.filter((guide) => !named.has(guide))
  return rest.length === 0 ? chapters : [...chapters, { title: 'More', pages: rest }]
}

export const sourceOf = (page: Chapter['pages'][number]): string =>
  typeof page === 'string' ? page : page[0]
