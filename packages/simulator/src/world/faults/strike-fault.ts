/** Executes a fault when its time has come. */
import { strikeBlackout } from './blackout-fault.js'
import { describeCalendar, strikeCalendar } from './calendar-fault.js'
import { strikeClientCrash } from './client-crash-fault.js'
import { describeClockFault, strikeClockFault } from './clock-fault.js'
import { strikeCrash } from './crash-fault.js'
import { describeCut, strikeCut } from './cut-fault.js'
import { strikeDiskFull } from './disk-full-fault.js'
import { strikeDiskHang } from './disk-hang-fault.js'
import { describeDrain, strikeDrain } from './drain-fault.js'
import { strikeEmptied } from './emptied-fault.js'
import { strikeStranger } from './stranger-fault.js'
import type { Fault, FaultKind } from './fault.js'
import type { FaultScene } from './fault-scene.js'
import { strikeFlap } from './flap-fault.js'
import { describeForeign, strikeForeign } from './foreign-fault.js'
import { describeGreed, strikeGreed } from './greed-fault.js'
import { describeHistory, strikeHistory } from './history-fault.js'
import { describeJump, strikeJump } from './jump-fault.js'
import { strikeLastWords } from './last-words-fault.js'
import { strikeLeave } from './leave-fault.js'
import { strikeLinkReset } from './link-reset-fault.js'
import { strikeLongLine } from './long-line-fault.js'
import { describeMqtt, strikeMqtt } from './mqtt-fault.js'
import { strikePartition } from './partition-fault.js'
import { strikePause } from './pause-fault.js'
import { strikeRestart } from './restart-fault.js'
import { describeRush, strikeRush } from './rush-fault.js'
import { strikeSlow } from './slow-fault.js'
import { strikeThin } from './thin-fault.js'
import { strikeStall } from './stall-fault.js'
import { describeTarget } from './target.js'
import { strikeTwin } from './twin-fault.js'
import { describeUpgrade, strikeUpgrade } from './upgrade-fault.js'
import { describeWorker, strikeWorker } from './worker-fault.js'

type Handlers<F> = readonly [strike: (scene: FaultScene, fault: F) => void, describe: (fault: F) => string]

const kinds: { readonly [Kind in FaultKind]: Handlers<Fault & { readonly kind: Kind }> } = {
  crash: [strikeCrash, (f) => `${f.kind} ${describeTarget(f.target)}`],
  restart: [
    strikeRestart,
    (f) =>
      `restart dead server ${f.order}${f.losesDisk ? ' without its disk' : ''}${f.moves ? ' elsewhere' : ''}`,
  ],
  stranger: [strikeStranger, (f) => `a stranger tries every server for ${f.forMs}ms`],
  emptied: [strikeEmptied, (f) => `${describeTarget(f.target)} restarts empty after ${f.downMs}ms`],
  leave: [strikeLeave, (f) => `${f.kind} ${describeTarget(f.target)}`],
  drain: [strikeDrain, describeDrain],
  'clock-crash': [strikeClockFault, describeClockFault],
  'clock-start': [strikeClockFault, describeClockFault],
  'clock-pause': [strikeClockFault, describeClockFault],
  'clock-lie': [strikeClockFault, describeClockFault],
  'record-lost': [strikeClockFault, describeClockFault],
  'clock-hang': [strikeClockFault, describeClockFault],
  'client-crash': [strikeClientCrash, (f) => `crash client ${f.client}`],
  partition: [
    strikePartition,
    (f) =>
      `partition ${f.side.join(' ')}${f.against === undefined ? '' : ` from ${f.against.join(' ')}`} ` +
      `(${f.direction}) for ${f.forMs}ms`,
  ],
  cut: [strikeCut, describeCut],
  flap: [strikeFlap, (f) => `flap ${f.host} ${f.times} times, ${f.downMs}ms down, ${f.upMs}ms up`],
  pause: [strikePause, (f) => `pause ${describeTarget(f.target)} for ${f.forMs}ms`],
  slow: [strikeSlow, (f) => `slow ${f.host} times ${f.factor} for ${f.forMs}ms`],
  thin: [strikeThin, (f) => `${f.host} has a line of ${f.bytesPerMs} bytes/ms for ${f.forMs}ms`],
  stall: [strikeStall, (f) => `${f.host} does not read for ${f.forMs}ms`],
  jump: [strikeJump, describeJump],
  calendar: [strikeCalendar, describeCalendar],
  'disk-full': [strikeDiskFull, (f) => `the disk of ${describeTarget(f.target)} is full`],
  'disk-hang': [strikeDiskHang, (f) => `the disk of ${describeTarget(f.target)} hangs for ${f.forMs}ms`],
  blackout: [
    strikeBlackout,
    (f) => `all servers and the clock crash, and come back within ${Math.max(...f.backAfterMs)}ms`,
  ],
  'last-words': [strikeLastWords, (f) => `${f.client} and its server crash after the next acknowledgement`],
  foreign: [strikeForeign, describeForeign],
  'long-line': [strikeLongLine, (f) => `${f.client} publishes a line of ${f.bytes} bytes and more`],
  twin: [strikeTwin, (f) => `another program shows the session of ${f.client} at ${f.servers[0]}`],
  rush: [strikeRush, describeRush],
  'link-reset': [strikeLinkReset, (f) => `the link from ${describeTarget(f.target)} to its parent breaks`],
  retention: [strikeHistory, describeHistory],
  hide: [strikeHistory, describeHistory],
  dip: [strikeHistory, describeHistory],
  damage: [strikeHistory, describeHistory],
  mqtt: [strikeMqtt, describeMqtt],
  greed: [strikeGreed, describeGreed],
  worker: [strikeWorker, describeWorker],
  install: [strikeUpgrade, describeUpgrade],
  'raise-level': [strikeUpgrade, describeUpgrade],
  'old-newcomer': [strikeUpgrade, describeUpgrade],
}

const handlersOf = (fault: Fault): Handlers<Fault> => kinds[fault.kind] as Handlers<Fault>

export function strikeFault(scene: FaultScene, fault: Fault): void {
  const [strike, describe] = handlersOf(fault)
  scene.say(describe(fault))
  strike(scene, fault)
}

/** Describes a fault, for transcripts and for the schedule of a failing seed. */
export function describeFault(fault: Fault): string {
  const [, describe] = handlersOf(fault)
  return describe(fault)
}
