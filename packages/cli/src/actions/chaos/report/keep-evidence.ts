/** Saves logs, deliveries and the report under the working directory after a guarantee was violated. */
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { ClientRecord } from '../clients/chaos-clients.js'
import type { ChaosReport } from './chaos-report.js'

/**
 * @param folder the run's folder, which contains the logs
 * @returns the new folder, relative to the working directory
 */
export async function keepEvidence(
  folder: string,
  report: ChaosReport,
  records: readonly ClientRecord[],
): Promise<string> {
  const kept = await keepLogs(folder, report.seed)
  await mkdir(join(kept, 'deliveries'), { recursive: true })
  const began = `# in milliseconds since ${new Date(performance.timeOrigin).toISOString()}`
  for (const { name, eventLog, received } of records) {
    const lines = received.map(
      ({ publisher, number, atMs }) => `${Math.round(atMs ?? 0)} ${publisher}/${number}`,
    )
    const text = [began, ...eventLog.map((line) => `# ${line}`), ...lines].join('\n')
    await writeFile(join(kept, 'deliveries', `${name.replaceAll(/\W+/g, '-')}.txt`), `${text}\n`)
  }
  await writeFile(join(kept, 'report.json'), `${JSON.stringify(report, null, 2)}\n`)
  return kept
}

/** Saves only the logs, as when the cluster failed to start. Returns the folder that they were saved in. */
export async function keepLogs(folder: string, seed: number): Promise<string> {
  const kept = `jwp-chaos-${seed}`
  await cp(join(folder, 'logs'), join(kept, 'logs'), { recursive: true })
  return kept
}
