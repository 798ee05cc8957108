/** The reference of `@jwp/client`, made from its source, as Markdown files by their path. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Application } from 'typedoc'
import type { PluginOptions } from 'typedoc-plugin-markdown'

const looks: PluginOptions = {
  entryFileName: 'README',
  hideBreadcrumbs: true,
  hidePageHeader: true,
  hideGroupHeadings: true,
  useCodeBlocks: true,
  expandParameters: true,
  indexFormat: 'table',
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  tableColumnSettings: { hideInherited: true, hideOverrides: true, hideModifiers: true, hideSources: true },
}

export async function referenceOf(root: string, folder: string): Promise<Map<string, string>> {
  const client = join(root, 'packages/client')
  const out = mkdtempSync(join(tmpdir(), 'jwp-reference-'))
  const app = await Application.bootstrapWithPlugins({
    name: '@jwp/client',
    plugin: ['typedoc-plugin-markdown'],
    entryPoints: [join(client, 'src/shell/index.ts')],
    tsconfig: join(client, 'src/shell/tsconfig.json'),
    readme: 'none',
    router: 'member',
    disableSources: true,
    excludeExternals: true,
    excludePrivate: true,
    excludeInternal: true,
    // The build has already type-checked the sources.
    skipErrorChecking: true,
    logLevel: 'Warn',
    outputs: [{ name: 'markdown', path: out }],
    ...looks,
  })
  try {
    const project = await app.convert()
    if (project !== undefined) await app.generateOutputs(project)
    if (app.logger.hasErrors()) throw new Error('typedoc makes nothing of @jwp/client')
    const files = readdirSync(out, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.md'),
    )
    return new Map(files.map((name) => [`${folder}/${name}`, readFileSync(join(out, name), 'utf8')]))
  } finally {
    rmSync(out, { recursive: true })
  }
}
