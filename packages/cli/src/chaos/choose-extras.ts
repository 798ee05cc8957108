/** What this run has besides servers, a clock and clients: as far as this machine has what it takes. */
import { CliFailure } from '../failure/cli-failure.js'
import { EtcdProcess } from './etcd-process.js'
import { drawExtras, withNeeds, type Extra } from './extra.js'
import { loopbackAddresses } from './loopback-addresses.js'

export interface ChosenExtras {
  readonly extras: readonly Extra[]
  /** Drawn, and not possible here. */
  readonly leftOut: readonly { readonly extra: Extra; readonly why: string }[]
}

/**
 * @param asked undefined: the seed chooses
 * @throws CliFailure when something was asked for that is not possible here
 */
export async function chooseExtras(seed: number, asked?: readonly Extra[]): Promise<ChosenExtras> {
  const wanted = asked === undefined ? drawExtras(seed) : withNeeds(asked)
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
