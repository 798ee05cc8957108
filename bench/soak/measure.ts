/** Samples a server's resource use from `/metrics` and from its data folder. */
import { liveHeapBytes } from './live-heap.js'
import type { SoakCluster, SoakedServer } from './soak-cluster.js'

/** The CSV file's columns, in order. Sizes are in MiB. */
export const columns = [
  'minute',
  'residentMiB',
  'heapMiB',
  'liveHeapMiB',
  'externalMiB',
  'logMiB',
  'diskMiB',
  'processorSeconds',
  'descriptors',
  'clients',
  'names',
  'presenceRows',
  'sessions',
  'retainedTopics',
] as const

export type Column = (typeof columns)[number]

/** One measurement of a server. A column is NaN if it is unknown or was not measured. */
export type Sample = Readonly<Record<Column, number>> & { readonly server: string }

const metrics: Partial<Record<Column, string>> = {
  residentMiB: 'process_resident_memory_bytes',
  heapMiB: 'nodejs_heap_size_used_bytes',
  externalMiB: 'nodejs_external_memory_bytes',
  logMiB: 'jwp_log_bytes',
  processorSeconds: 'process_cpu_seconds_total',
  descriptors: 'process_open_fds',
  clients: 'jwp_clients',
  names: 'jwp_users',
  presenceRows: 'jwp_presence_rows',
  sessions: 'jwp_publishers',
  retainedTopics: 'jwp_retained_topics',
}

const mebibyte = 1_048_576

/** @param isThorough also force a garbage collection and measure the live heap */
export async function measure(
  cluster: SoakCluster,
  server: SoakedServer,
  minute: number,
  isThorough: boolean,
): Promise<Sample | undefined> {
  const shown = await metricsOf(server.port)
  if (shown === undefined) return undefined
  const valueOf = (column: Column): number => {
    const value = shown.get(metrics[column] ?? '') ?? NaN
    return column.endsWith('MiB') ? value / mebibyte : value
  }
  const values = Object.fromEntries(columns.map((column) => [column, valueOf(column)])) as Record<
    Column,
    number
  >
  const liveHeap = isThorough ? await liveHeapBytes(server.inspectorPort) : undefined
  return {
    ...values,
    server: server.letter,
    minute,
    diskMiB: cluster.diskBytes(server) / mebibyte,
    liveHeapMiB: (liveHeap ?? NaN) / mebibyte,
  }
}

async function metricsOf(port: number): Promise<ReadonlyMap<string, number> | undefined> {
  try {
    const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    const lines = text.matchAll(/^(\w+) ([-\d.e+]+)$/gm)
    return new Map([...lines].map(([, name, value]) => [name!, Number(value)]))
  } catch {
    return undefined
  }
}

/** Formats a sample as a CSV line that starts with the server's letter. */
export function lineOf(sample: Sample): string {
  return [sample.server, ...columns.map((column) => textOf(sample[column]))].join(',')
}

export const headLine = ['server', ...columns].join(',')

export function samplesIn(csv: string): Sample[] {
  return csv
    .trim()
    .split('\n')
    .slice(1)
    .map((line) => {
      const [server, ...values] = line.split(',')
      const entries = columns.map((column, k) => [column, values[k] === '' ? NaN : Number(values[k])])
      return { ...(Object.fromEntries(entries) as Record<Column, number>), server: server! }
    })
}

const textOf = (value: number): string => (Number.isNaN(value) ? '' : String(Math.round(value * 100) / 100))
