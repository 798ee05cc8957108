/** Finds the rehearsal's false wills, wrong retained values and stranded clients. */
import type { Finding, Observation } from './observations.js'
import type { Timeline, Timelines } from './timelines.js'

/** A connection can work for this long after another server has published its will. */
const transitMs = 2_000

export function* stateFindings(timelines: Timelines): Generator<Finding> {
  /** Each device's latest connection, as the watcher of the wills knows it. */
  const online = new Map<string, number>()
  for (const each of timelines.observations) {
    if (each.saw === 'failure') yield momentary('failure', each, each.info)
    else if (each.saw === 'retained') yield* wrongValues(timelines, each)
    else if (each.saw === 'status' && each.text === 'offline')
      yield* falseWill(timelines.of(each.device), online.get(each.device) ?? 1, each.atMs)
    else if (each.saw === 'status') online.set(each.device, Number(each.text.split(' ')[1]))
  }
  for (const each of timelines.inventions)
    yield momentary('failure', each, `got a message that nobody sent: ${JSON.stringify(each)}`)
  for (const { name, connections } of timelines.clients.values()) {
    const atMs = connections.at(-1)?.toMs ?? Infinity
    if (atMs < Infinity) yield momentary('stranded', { client: name, atMs }, 'has not reconnected')
  }
  for (const messages of timelines.streams.values()) {
    const open = messages.find((each) => each.acknowledgedMs === undefined && each.isAbandoned !== true)
    if (open !== undefined)
      yield momentary(
        'stranded',
        { client: open.publisher.name, atMs: open.sentMs },
        `got no acknowledgement for ${open.stream} #${open.n}`,
      )
  }
}

const momentary = (
  kind: Finding['kind'],
  { client, atMs }: Pick<Observation, 'client' | 'atMs'>,
  text: string,
): Finding => ({
  ...{ kind, text: `${client} ${text}`, clients: [client] },
  ...{ fromMs: atMs, toMs: atMs },
})

/** A will is false if the connection that it follows goes on working, or has ended with DISCONNECT. */
function* falseWill(
  { name, connections, sleeps }: Timeline,
  number: number,
  atMs: number,
): Generator<Finding> {
  const { toMs, workedMs, isClean = false } = connections[number - 1]!
  const will = { kind: 'false will', clients: [name], fromMs: atMs, toMs: atMs } as const
  if (toMs === Infinity || workedMs > atMs + transitMs)
    yield { ...will, text: `the will of ${name} came while its connection ${number} worked` }
  // Once the device is awake again, the will can be that of a connection which never got as far as its status.
  else if (isClean && toMs < atMs && sleeps.find(({ fromMs }) => fromMs === toMs)!.toMs > atMs)
    yield {
      ...{ ...will, fromMs: toMs, text: `the will of ${name} came after its DISCONNECT` },
      circumstances: ['unconfirmed disconnect'],
    }
}

/** All devices are awake at the end, so each must be online, with its last state. */
function* wrongValues(
  { clients, streams }: Timelines,
  read: Observation & { saw: 'retained' },
): Generator<Finding> {
  for (const [stream, messages] of streams) {
    const [kind, device] = stream.split('/') as [string, string]
    if (kind !== 'state') continue
    // An abandoned message may or may not have been published.
    const last = messages.findLastIndex(({ isAbandoned }) => isAbandoned !== true)
    const states = messages.slice(Math.max(0, last)).map(({ n }) => `${stream} ${n}`)
    const expected = {
      state: states.find((text) => text === read.values[`dev/${device}/state`]) ?? states[0]!,
      status: `online ${clients.get(device)!.connections.length}`,
    }
    for (const [leaf, text] of Object.entries(expected)) {
      const value = read.values[`dev/${device}/${leaf}`]
      if (value !== text)
        yield momentary(
          'wrong retained value',
          read,
          `has "${value ?? ''}" as the ${leaf} of ${device}, not "${text}"`,
        )
    }
  }
}
