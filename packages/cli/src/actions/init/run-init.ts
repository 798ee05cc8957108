/** `jwp init`: writes a cluster's folder, saves the operator's context, and says what to do next. */
import { existsSync } from 'node:fs'
import { basename, isAbsolute, resolve } from 'node:path'
import { defaultServerPort } from '@jwp/protocol/options'
import { changeContexts, localContext, type Context } from '../../shared/context/context-file.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { print, printWarning } from '../../shared/terminal/print.js'
import { addClusterFiles } from './cluster-files.js'
import { ClusterFolder } from './cluster-folder.js'
import { hasEtcd, planLayout, type Layout, type LayoutFlags } from './layout.js'

/** @throws CliFailure */
export async function runInit(path: string, flags: LayoutFlags, renews: boolean): Promise<void> {
  if (path === '') throw CliFailure.usage('expected a folder', 'jwp init prod --hosts alpha,beta,gamma')
  const folder = new ClusterFolder(path)
  const previous = folder.previousLayout
  const layout = planLayout(flags, previous)
  await addClusterFiles(folder, layout, renews)
  const changed = folder.write(layout)
  print(changed.length === 0 ? `${path} is up to date` : `wrote ${path}: ${describe(layout)}`)
  if (previous !== undefined && changed.length > 0) print(`changed: ${changed.join(', ')}`)
  await saveContext(folder, layout).catch((error: unknown) => {
    if (!(error instanceof CliFailure)) throw error
    printWarning(`no context was saved: ${error.message}`)
  })
  for (const warning of warningsFor(layout, previous)) printWarning(warning)
  if (changed.length > 0) print(`next: ${nextStep(folder, layout)}`)
}

function describe(layout: Layout): string {
  const { hosts, strict, target } = layout
  const mode = strict ? 'strict mode' : 'the available mode'
  const clocks = hasEtcd(layout) ? 'three clocks on etcd' : 'one clock'
  return `${target === 'kubernetes' ? 'the pods ' : ''}${hosts.join(', ')} in ${mode}, with ${clocks}`
}

function warningsFor(layout: Layout, previous: Layout | undefined): string[] {
  const warnings: string[] = []
  const guide = 'docs/operate/deployment.md'
  if (!layout.strict && layout.hosts.length > 1)
    warnings.push('in the available mode, a partition gives each side its own order')
  if (layout.name !== undefined && layout.proxy === undefined && layout.target !== 'kubernetes')
    warnings.push('without --proxy, all private addresses are exempt from the per-address limits')
  if (previous?.strict === false && layout.strict)
    warnings.push(`the mode changes, so stop all servers before you deploy: see ${guide}`)
  if (previous?.strict === true && !hasEtcd(previous) && hasEtcd(layout))
    warnings.push(
      `the clock moves to etcd, so nothing commits until you promote ${layout.hosts[0]}: see ${guide}`,
    )
  for (const host of previous?.hosts ?? [])
    if (!layout.hosts.includes(host))
      warnings.push(`${host} is no longer deployed: drain and stop its server`)
  return warnings
}

function nextStep(folder: ClusterFolder, { target, name }: Layout): string {
  const inShell = (file: string): string => {
    const path = folder.pathOf(file)
    const word = isAbsolute(path) || /^\w.*\//.test(path) ? path : `./${path}`
    return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
  }
  if (target === 'kubernetes') return `kubectl apply -k ${inShell('kubernetes')}`
  const deploy = inShell('deploy')
  return name === undefined ? deploy : `${deploy} && ${deploy} --proxy ${name}`
}

/** Replaces no working context, and selects none: a command for a local server must not reach production. */
async function saveContext(folder: ClusterFolder, { target, name, hosts }: Layout): Promise<void> {
  const words = basename(resolve(folder.path)).match(/[\p{L}\p{N}][\p{L}\p{M}\p{N}._-]*/gu)
  const wanted = (words?.join('-') ?? 'cluster').slice(0, 60)
  const context: Context = {
    rh: name ?? (target === 'kubernetes' ? 'localhost' : hosts[0]!),
    rp: name === undefined ? defaultServerPort : 3_780,
    'tls-ca': resolve(folder.pathOf('ca.crt')),
    'operator-token-file': resolve(folder.pathOf('secrets/operator-token')),
  }
  let message: string | undefined
  await changeContexts((saved) => {
    const token = 'operator-token-file'
    if (Object.values(saved.contexts).some((each) => each[token] === context[token])) return saved
    const { [token]: oldFile, ...old } = saved.contexts[wanted] ?? {}
    if (typeof oldFile === 'string' && !existsSync(oldFile) && old.rh === context.rh) {
      message = `the folder has moved, so the context ${wanted} now uses its new place`
      return { ...saved, contexts: { ...saved.contexts, [wanted]: { ...old, ...context } } }
    }
    let own = wanted
    for (let k = 2; own === localContext || Object.hasOwn(saved.contexts, own); k++) own = `${wanted}-${k}`
    message = `added the context ${own}; select it with: jwp context use ${own}`
    return { ...saved, contexts: { ...saved.contexts, [own]: context } }
  })
  if (message !== undefined) print(message)
}
