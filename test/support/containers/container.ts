/** Runs a container's command on a host of a `Site`. This machine's etcd and this checkout stand in for the images. */
import { chownSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Environment, Host } from '../reference/host.js'
import { inCheckout } from '../reference/paths.js'
import type { Program } from '../reference/program.js'

export interface Container {
  readonly name: string
  /** With the image's entry point. */
  readonly command: readonly string[]
  readonly groups?: readonly string[]
  readonly environment?: Environment
  /** `SOURCE:TARGET:ro` or `SOURCE:TARGET:rw`, including /etc/hosts. */
  readonly mounts: readonly string[]
}

export function startContainer(
  host: Host,
  { name, command, groups = ['1000'], environment, mounts }: Container,
): Program {
  const folders = [volumeOf(host, 'root'), inCheckout(''), dirname(dirname(process.execPath))]
  const script = inCheckout('test/support/containers/container.sh')
  return host.start(
    name,
    ['unshare', '--mount', 'sh', script, ...folders, groups.join(), ...mounts, '--', ...command],
    environment,
  )
}

/** A folder of the containers' user, which outlasts them. */
export function volumeOf(host: Host, name: string): string {
  const path = join(host.folder, 'volumes', name)
  mkdirSync(path, { recursive: true })
  chownSync(path, 1_000, 1_000)
  return path
}
