/** The union of all injectable faults, as plain data. */
import type { BlackoutFault } from './blackout-fault.js'
import type { CalendarFault } from './calendar-fault.js'
import type { ClockFault } from './clock-fault.js'
import type { CrashFault } from './crash-fault.js'
import type { CutFault } from './cut-fault.js'
import type { DiskFullFault } from './disk-full-fault.js'
import type { DiskHangFault } from './disk-hang-fault.js'
import type { EmptiedFault } from './emptied-fault.js'
import type { ForeignFault } from './foreign-fault.js'
import type { LeaveFault } from './leave-fault.js'
import type { LongLineFault } from './long-line-fault.js'
import type { PartitionFault } from './partition-fault.js'
import type { PauseFault } from './pause-fault.js'
import type { RestartFault } from './restart-fault.js'
import type { SlowFault } from './slow-fault.js'
import type { StrangerFault } from './stranger-fault.js'
import type { ThinFault } from './thin-fault.js'
import type { StallFault } from './stall-fault.js'
import type { TwinFault } from './twin-fault.js'
import type { ClientCrashFault } from './client-crash-fault.js'
import type { DrainFault } from './drain-fault.js'
import type { FlapFault } from './flap-fault.js'
import type { GreedFault } from './greed-fault.js'
import type { HistoryFault } from './history-fault.js'
import type { JumpFault } from './jump-fault.js'
import type { LastWordsFault } from './last-words-fault.js'
import type { LinkResetFault } from './link-reset-fault.js'
import type { MqttFault } from './mqtt-fault.js'
import type { RushFault } from './rush-fault.js'
import type { UpgradeFault } from './upgrade-fault.js'
import type { WorkerFault } from './worker-fault.js'

export type Fault =
  | CrashFault
  | RestartFault
  | EmptiedFault
  | StrangerFault
  | LeaveFault
  | DrainFault
  | ClockFault
  | ClientCrashFault
  | PartitionFault
  | CutFault
  | FlapFault
  | PauseFault
  | SlowFault
  | ThinFault
  | StallFault
  | JumpFault
  | CalendarFault
  | DiskFullFault
  | DiskHangFault
  | BlackoutFault
  | LastWordsFault
  | ForeignFault
  | LongLineFault
  | TwinFault
  | RushFault
  | LinkResetFault
  | UpgradeFault
  | HistoryFault
  | MqttFault
  | GreedFault
  | WorkerFault

export type FaultKind = Fault['kind']
