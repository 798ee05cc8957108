/** Builds logins, registration and password changes. */
import type { Effects } from '../../base/outbox.js'
import type { PresenceRights } from '../delivery/presence-rights.js'
import type { AbsentSessionsNeeds } from '../mqtt-sessions/absent-sessions.js'
import { Authentication } from './authentication.js'
import { CatchingUp } from './catching-up.js'
import { Dismissals } from './dismissals.js'
import { ExternalAccounts } from './external-accounts.js'
import { Jobs, type JobEffect } from './jobs.js'
import { Login } from './login.js'
import { LoginFlood } from './login-flood.js'
import { LoginGuard } from './login-guard.js'
import { LoginQueue } from './login-queue.js'
import { LoginRenewal } from './login-renewal.js'
import { NumberedSessions, type NumberedSessionsNeeds } from './numbered-sessions.js'
import type { LoginParts } from './parts.js'
import { Registration } from './registration.js'
import { SecretChange } from './secret-change.js'
import { SessionAdmission } from './session-admission.js'
import { Tickets } from './tickets.js'
import { Welcome } from './welcome.js'

/** The login components, together with everything that they depend on. */
export type Logins = Parameters<typeof createLogins>[0] & ReturnType<typeof createLogins>

export function createLogins(
  needs: NumberedSessionsNeeds &
    AbsentSessionsNeeds &
    Pick<LoginParts, 'absentDevices'> & {
      readonly outbox: Effects<JobEffect>
      readonly presenceRights: PresenceRights
    },
) {
  const components = {
    jobs: new Jobs(needs),
    loginQueue: new LoginQueue(needs),
    loginFlood: new LoginFlood(needs),
    loginGuard: new LoginGuard(needs),
    tickets: new Tickets(needs),
    dismissals: new Dismissals(needs),
    catchingUp: new CatchingUp(needs),
    numbered: new NumberedSessions(needs),
  }
  const loginParts = { ...needs, ...components }
  const authentication = new Authentication(loginParts)
  const registration = new Registration(loginParts)
  const outsideAccounts = new ExternalAccounts({ ...loginParts, registration })
  const welcome = new Welcome(loginParts)
  return {
    ...components,
    registration,
    admission: new SessionAdmission(needs),
    login: new Login({ ...loginParts, authentication, outsideAccounts, registration, welcome }),
    loginRenewal: new LoginRenewal({ ...loginParts, outsideAccounts }),
    secretChange: new SecretChange(loginParts),
  }
}
