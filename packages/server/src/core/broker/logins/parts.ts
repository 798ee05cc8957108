/** The dependencies that the login components share. */
import type { AbsentDevices } from '../durable/absent-devices.js'
import type { Jobs } from './jobs.js'
import type { LoginGuard } from './login-guard.js'
import type { LoginQueue } from './login-queue.js'
import type { Tickets } from './tickets.js'
import type { PlacementParts } from '../placement/parts.js'

export interface LoginParts extends PlacementParts {
  readonly absentDevices: Pick<AbsentDevices, 'giveWay' | 'hasAny' | 'replaceWith'>
  readonly jobs: Jobs
  readonly loginGuard: LoginGuard
  readonly loginQueue: LoginQueue
  readonly tickets: Tickets
}
