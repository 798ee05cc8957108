/** Findings about a server's machine: disk space, certificate expiry, open-file limit and CPU stalls. */
import type { ServerStatus } from '@jwp/protocol'
import { counted } from '../../shared/terminal/readable-numbers.js'

export interface Finding {
  /** `wrong` means that something is broken; `risk` means that it works but is close to failing. */
  readonly kind: 'wrong' | 'risk'
  readonly what: string
  readonly next: string
}

const dayMs = 86_400_000
const leastCertificateMs = 14 * dayMs
/** A disk is nearly full only below both thresholds, because a tenth of a large disk is plenty. */
const leastFree = { share: 0.1, bytes: 5e9 }
/** The usual default limit on open files, which suggests that it was never raised. */
const fewOpenFiles = 1_024
const mostShareOfFiles = 0.8
/** Threshold for the total stall time in ten minutes. Occasional short stalls are normal. */
const mostStandstillMs = 3_000

export function machineFindings({ name, clients, times, machine }: ServerStatus): Finding[] {
  if (machine === undefined) return []
  const { certificateEndsMs = Infinity, disk, openFiles = Infinity, stoodStillMs } = machine
  const findings: Finding[] = []
  const risk = (what: string, next: string): void => void findings.push({ kind: 'risk', what, next })

  const leftMs = certificateEndsMs - (times?.machineMs ?? 0)
  const renew = 'replace the certificate and send the server SIGHUP'
  if (leftMs <= 0)
    findings.push({ kind: 'wrong', what: `the certificate of ${name} has expired`, next: renew })
  else if (leftMs < leastCertificateMs)
    risk(`the certificate of ${name} expires within ${counted(Math.ceil(leftMs / dayMs), 'day')}`, renew)
  if (disk !== undefined && disk.freeBytes < Math.min(leastFree.bytes, disk.bytes * leastFree.share))
    risk(
      `the disk of ${name} is nearly full: ${Math.floor(disk.freeBytes / 1e6)} MB free`,
      'free up space or lower --retention-bytes; a server shuts down when its disk is full',
    )
  if (openFiles <= fewOpenFiles || clients > openFiles * mostShareOfFiles)
    risk(
      `${name} is limited to ${openFiles} open files, and each client needs one`,
      'raise the limit: ulimit -n, or LimitNOFILE in the systemd unit',
    )
  if (stoodStillMs >= mostStandstillMs)
    risk(
      `${name} stalled for ${Math.round(stoodStillMs / 1_000)} s in the last ten minutes`,
      'give it more CPU or memory, or raise --silence-limit on all servers',
    )
  return findings
}
