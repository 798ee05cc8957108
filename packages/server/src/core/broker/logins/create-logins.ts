/** Builds logins, registration and password changes. */
import type { Effects } from '../../base/outbox.js'
import type { PresenceRights } from '../delivery/presence-rights.js'
import { Authentication } from './authentication.js'
import { Barrier } from './barrier.js'
import { CatchingUp } from './catching-up.js'
import { Dismissals } from './dismissals.js'
import { ExternalAccounts } from './external-accounts.js'
import { Jobs, type JobEffect } from './jobs.js'
import { Login } from './login.js'
import { LoginFlood } from './login-flood.js'
import { LoginGuard } from './login-guard.js'
import { LoginRenewal } from './login-renewal.js'
import { NumberedSessions, type NumberedSessionsNeeds } from './numbered-sessions.js'
import { Registration } from './registration.js'
import { SecretChange } from './secret-change.js'
import { SessionAdmission } from './session-admission.js'
import { Tickets } from './tickets.js'
import { Welcome } from './welcome.js'

export type Logins = ReturnType<typeof createLogins>

export function createLogins(
  below: NumberedSessionsNeeds & {
    readonly outbox: Effects<JobEffect>
    readonly presenceRights: PresenceRights
  },
) {
  const base = {
    ...below,
    jobs: new Jobs(below.outbox),
    loginFlood: new LoginFlood(below),
    loginGuard: new LoginGuard(below),
    tickets: new Tickets(below),
    dismissals: new Dismissals(below),
    catchingUp: new CatchingUp(below),
    numbered: new NumberedSessions(below),
  }
  const authentication = new Authentication({ ...base, barrier: new Barrier(base) })
  const registration = new Registration(base)
  const outsideAccounts = new ExternalAccounts({ ...base, registration })
  const welcome = new Welcome(base)
  return {
    ...base,
    registration,
    admission: new SessionAdmission(below),
    login: new Login({ ...base, authentication, outsideAccounts, registration, welcome }),
    loginRenewal: new LoginRenewal({ ...base, outsideAccounts }),
    secretChange: new SecretChange(base),
  }
}
