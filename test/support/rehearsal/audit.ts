/**
 * Judges a rehearsal by what its clients saw. A finding is allowed only under a condition in the README's table of
 * guarantees, and only if the fault that broke the condition touched one of the finding's clients.
 */
import { messageFindings } from './message-findings.js'
import type { Circumstance, Finding, FindingKind, InjectedFault, Observation } from './observations.js'
import { stateFindings } from './state-findings.js'
import { Timelines, type Timeline } from './timelines.js'

export interface Conditions {
  readonly isStrict: boolean
  readonly retentionMs: number
  readonly faults: readonly InjectedFault[]
}

export interface Verdict {
  readonly clients: number
  readonly messages: number
  readonly receipts: number
  readonly violations: readonly Finding[]
  /** The number of allowed findings, by kind and condition. */
  readonly allowed: ReadonlyMap<string, number>
  /** For each fault, each client's longest wait for an acknowledgement, or for an acknowledged message. */
  readonly interruptionsMs: readonly ReadonlyMap<string, number>[]
}

interface Allowance {
  readonly condition: string
  readonly kinds: readonly FindingKind[]
  readonly needs?: Circumstance
  /** Which faults break the condition. If absent, it needs none. */
  readonly fault?: (fault: InjectedFault, isStrict: boolean, finding: Finding) => boolean
}

/** Messages that are in flight when a fault begins, and the healing after its end, count as part of it. */
const marginMs = { before: 2_000, after: 20_000 }

const partitionOf =
  (leastMs: number) =>
  ({ kind, fromMs, toMs }: InjectedFault, isStrict: boolean): boolean =>
    !isStrict && kind.endsWith('partition') && toMs - fromMs > leastMs

const isOverflow = ({ kind }: InjectedFault, isStrict: boolean): boolean =>
  !isStrict && kind === 'overflowing-partition'

/** The member's connection can outlast such a fault, but its acknowledgement does not reach the others in time. */
const strandsAcknowledgement = (fault: InjectedFault, _: boolean, { first }: Finding): boolean =>
  /^pause(-host)?$|partition$/.test(fault.kind) &&
  fault.toMs - fault.fromMs > 1_150 &&
  fault.clients.includes(first!.client) &&
  Math.abs(first!.atMs - fault.fromMs) <= marginMs.before

/** The server was about to deliver the job, and does so when it continues. Another member has got the job meanwhile. */
const holdsUpJob = (fault: InjectedFault, _: boolean, { again, fromMs: sentMs }: Finding): boolean =>
  /^pause(-host)?$/.test(fault.kind) &&
  fault.toMs - fault.fromMs > 1_150 &&
  fault.clients.includes(again!.client) &&
  Math.abs(sentMs - fault.fromMs) <= marginMs.before &&
  Math.abs(again!.atMs - fault.toMs) <= marginMs.before

const mayHaveChangedSides = (
  fault: InjectedFault,
  isStrict: boolean,
  { reconnectionsMs = [] }: Finding,
): boolean =>
  partitionOf(1_150)(fault, isStrict) &&
  reconnectionsMs.some((atMs) => atMs >= fault.fromMs && atMs <= fault.toMs)

const allowances: readonly Allowance[] = [
  { condition: 'QoS 1 or a job, and a connection has ended', kinds: ['repeated'], needs: 'resent' },
  { condition: 'a partition of more than 1.15 s', kinds: ['not in total order'], fault: partitionOf(1_150) },
  {
    condition: 'a job on both sides of a partition',
    kinds: ['repeated'],
    needs: 'group',
    fault: partitionOf(1_150),
  },
  {
    condition: "a job, and its member's server has failed",
    kinds: ['repeated'],
    needs: 'group',
    fault: (...all) => strandsAcknowledgement(...all) || holdsUpJob(...all),
  },
  {
    condition: 'an MQTT client has reconnected in a partition',
    kinds: ['repeated'],
    fault: mayHaveChangedSides,
  },
  { condition: 'a partition of more than 30 s', kinds: ['false will'], fault: partitionOf(30_000) },
  {
    condition: 'a DISCONNECT to a failed server',
    kinds: ['false will'],
    needs: 'unconfirmed disconnect',
    fault: () => true,
  },
  { condition: 'the log overflowed in a partition', kinds: ['repeated'], fault: isOverflow },
  {
    condition: 'the log overflowed in a partition',
    kinds: ['lost', 'gap', 'ended session'],
    needs: 'told',
    fault: isOverflow,
  },
  {
    condition: 'away for longer than the retention',
    kinds: ['lost', 'gap'],
    needs: 'long absence',
    fault: () => true,
  },
]

export function audit(
  observations: readonly Observation[],
  { isStrict, retentionMs, faults }: Conditions,
): Verdict {
  const timelines = new Timelines(observations)
  const reaches = faults.map((fault) => reachOf(fault, timelines, isStrict))
  const [violations, allowed] = [[] as Finding[], new Map<string, number>()]
  for (const finding of [...messageFindings(timelines, retentionMs), ...stateFindings(timelines)]) {
    const causes = faults.filter((_, k) => reaches[k]!(finding))
    const allowance = allowances.find(
      ({ kinds, needs, fault }) =>
        kinds.includes(finding.kind) &&
        (needs === undefined || finding.circumstances?.includes(needs) === true) &&
        (fault === undefined || causes.some((cause) => fault(cause, isStrict, finding))),
    )
    const key = `${finding.kind}: ${allowance?.condition}`
    if (allowance === undefined) violations.push(finding)
    else allowed.set(key, (allowed.get(key) ?? 0) + 1)
  }
  const clients = [...timelines.clients.values()]
  return {
    clients: clients.filter(({ connections }) => connections.length > 0).length,
    messages: [...timelines.streams.values()].reduce((sum, { length }) => sum + length, 0),
    receipts: clients.reduce((sum, { receipts }) => sum + receipts.length, 0),
    violations: violations.sort((a, b) => a.toMs - b.toMs),
    allowed,
    interruptionsMs: interruptions(timelines, faults),
  }
}

/** A fault touches the clients of the servers that it strikes, and those that connect meanwhile and may land there. */
function reachOf(
  fault: InjectedFault,
  { clients }: Timelines,
  isStrict: boolean,
): (finding: Finding) => boolean {
  const [fromMs, toMs] = [fault.fromMs - marginMs.before, fault.toMs + marginMs.after]
  const touched = new Set(fault.clients)
  // In strict mode, the other servers also close their connections if they cannot commit. Devices that were just
  // falling asleep do not notice that, so the evidence is that many others did.
  const dropped = [...clients.values()].filter(
    (each) => !touched.has(each.name) && each.disconnectsIn(fromMs, toMs) && !each.sleepsIn(fromMs, toMs),
  )
  if (isStrict && dropped.length > clients.size / 10) for (const name of clients.keys()) touched.add(name)
  for (const { name, connections } of clients.values())
    if (connections.some((each) => each.fromMs >= fromMs && each.fromMs <= toMs)) touched.add(name)
  return (finding) =>
    finding.fromMs <= toMs &&
    finding.toMs >= fromMs &&
    finding.clients.some((name) => touched.has(name)) &&
    (finding.wasDueIn?.(fromMs, toMs) ?? true)
}

/** A wait counts for the first fault that had not ended when it began, unless the client slept meanwhile. */
function interruptions(
  { clients, streams }: Timelines,
  faults: readonly InjectedFault[],
): Map<string, number>[] {
  const longest = faults.map(() => new Map<string, number>())
  const note = (client: Timeline, fromMs: number, toMs: number): void => {
    const byClient =
      longest[faults.findIndex((each) => each.toMs + marginMs.after >= fromMs && each.fromMs <= toMs)]
    if (!client.sleepsIn(fromMs, toMs))
      byClient?.set(client.name, Math.max(byClient.get(client.name) ?? 0, toMs - fromMs))
  }
  for (const { publisher, sentMs, acknowledgedMs } of [...streams.values()].flat())
    if (acknowledgedMs !== undefined) note(publisher, sentMs, acknowledgedMs)
  const seenBy = new Map<string, Set<unknown>>()
  for (const { message, reader, atMs } of [...clients.values()]
    .flatMap(({ receipts }) => receipts)
    .sort((a, b) => a.atMs - b.atMs)) {
    const name = reader.reading?.group ?? reader.name
    const seen = seenBy.get(name) ?? seenBy.set(name, new Set()).get(name)!
    if (!seen.has(message)) note(reader, Math.min(atMs, message.acknowledgedMs ?? atMs), atMs)
    seen.add(message)
  }
  return longest
}
