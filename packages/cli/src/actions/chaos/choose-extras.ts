/** Chooses the optional features of a chaos run from those that this machine supports. */
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { EtcdProcess } from './fleet/etcd-process.js'
import { drawExtras, withDependencies, type Extra } from './schedule/extra.js'
import { loopbackAddresses } from './fleet/loopback-addresses.js'

export interface ChosenExtras {
  readonly extras: readonly Extra[]
  /** Features that the seed selected but this machine does not support. */
  readonly leftOut: readonly { readonly extra: Extra; readonly why: string }[]
}

/**
 * @param asked the value of `--with`, or undefined to choose from the seed
 * @throws CliFailure if this machine does not support a requested feature
 */
export async function chooseExtras(seed: number, asked?: readonly Extra[]): Promise<ChosenExtras> {
  const wanted = asked === undefined ? drawExtras(seed) : withDependencies(asked)
  const leftOut: { extra: Extra; why: string }[] = []
  for (const extra of wanted) {
    const why = await whyNot(extra)
    if (why === undefined) continue
    if (asked !== undefined) throw CliFailure.usage(`--with ${extra} is unavailable: ${why}`)
    leftOut.push({ extra, why })
  }
  return { extras: wanted.filter((extra) => leftOut.every((each) => each.extra !== extra)), leftOut }
}

async function whyNot(extra: Extra): Promise<string | undefined> {
  if (extra === 'clocks' && !EtcdProcess.isInstalled())
    return 'etcd is not installed (apt-get install etcd-server)'
  if (extra === 'far' && !(await loopbackAddresses()).areOwn)
    return 'this system has one loopback address, so relays cannot tell regions apart'
  return undefined
}
