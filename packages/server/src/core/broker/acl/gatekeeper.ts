/**
 * Decides who gets in without an account: anonymous clients, and clients that register a name. The cluster's stored
 * settings decide. If it has none, only programs on this machine get in.
 */
import { refusal, verdictOf, type Refusal, type Verdict } from '@jwp/protocol'
import type { CoreOptions } from '../../base/options.js'
import type { Amendments } from '../accounts/amendments.js'
import { hasExternalUsers } from '../accounts/external-user.js'
import type { ClientState } from '../common/client-state.js'
import { storedSettings, type SettingVerdict, type StoredSetting } from '../common/stored-settings.js'
import type { Permissions } from './permissions.js'

export interface GatekeeperNeeds {
  readonly options: CoreOptions
  readonly permissions: Pick<Permissions, 'now' | 'rulesInForce' | 'setting'>
  readonly amendments: Pick<Amendments, 'deletedOf'>
}

/** The settings in force at a server. `local` admits only programs on that server's machine. */
export interface AdmissionSettings {
  readonly anonymous: 'allow' | 'deny' | 'local'
  readonly registration: 'open' | 'closed' | 'local'
  readonly access: 'open' | 'closed'
}

type SharedSetting = NonNullable<CoreOptions['settings']>[number]
type Applicant = Pick<ClientState, 'isRemote'>

/** The settings that close registration if they are `deny`. */
const restrictions = ['anonymous', 'access'] as const

const verdictOfValue = { allow: 'allow', open: 'allow', deny: 'deny', closed: 'deny' } as const

export class Gatekeeper {
  /** The settings that this server was started with. */
  readonly own = new Map<StoredSetting, SettingVerdict>()
  /** Those of `own` that the log has yet to confirm. */
  readonly unconfirmed: Set<StoredSetting>
  /** The restrictions that a neighbour was started with. They count until the log has a value. */
  readonly overheard = new Set<StoredSetting>()

  constructor(private readonly needs: GatekeeperNeeds) {
    const { limits, reachesNetwork = false, disk } = needs.options
    for (const setting of storedSettings) {
      const value = setting === 'volatile' ? undefined : limits[setting]
      if (value !== undefined) this.own.set(setting, verdictOfValue[value])
    }
    if (reachesNetwork && disk === undefined) this.own.set('volatile', 'allow')
    this.unconfirmed = new Set(this.own.keys())
  }

  /** The value in force here. No other server can open what this one was told to close. */
  verdictOn(setting: StoredSetting): Verdict {
    const own = this.own.get(setting)
    if (own === 'deny' || (own !== undefined && this.unconfirmed.has(setting))) return own
    const stored = this.needs.permissions.setting(setting)
    if (stored !== 'default') return stored
    return own ?? (this.overheard.has(setting) ? 'deny' : 'default')
  }

  /** The cluster is closed, but this server's ACLs will say so only once that is in its log. */
  get awaitsClosedAccess(): boolean {
    return this.overheard.has('access') && this.needs.permissions.setting('access') === 'default'
  }

  /** A restriction would be pointless if every stranger could get an account. */
  get registration(): Verdict {
    const verdict = this.endsOpenRegistration ? 'default' : this.verdictOn('registration')
    const isRestricted = restrictions.some((setting) => this.verdictOn(setting) === 'deny')
    return verdict === 'default' && isRestricted ? 'deny' : verdict
  }

  /** Whether this server brings a new restriction to a cluster whose registration was opened without that in mind. */
  get endsOpenRegistration(): boolean {
    const { permissions } = this.needs
    if (this.own.has('registration') || permissions.setting('registration') !== 'allow') return false
    return restrictions.some(
      (setting) =>
        this.own.get(setting) === 'deny' &&
        this.unconfirmed.has(setting) &&
        permissions.setting(setting) !== 'deny',
    )
  }

  whyNoAnonymous({ isRemote }: Applicant): Refusal | undefined {
    const verdict = this.verdictOn('anonymous')
    if (verdict === 'allow' || (verdict === 'default' && !isRemote)) return undefined
    const info = `this cluster does not accept anonymous clients${verdict === 'default' ? ' from other machines' : ''}`
    const isChosenHere = this.own.has('anonymous') && !hasExternalUsers(this.needs.options)
    const remedy = isChosenHere ? '' : ': log in, or start the servers with --anonymous allow'
    return refusal('not-logged-in', info + remedy)
  }

  /** Whether this server refuses registrations even without the cluster's settings. */
  get closesRegistrationItself(): boolean {
    const { own } = this
    if (own.has('registration')) return own.get('registration') === 'deny'
    return restrictions.some((setting) => own.get(setting) === 'deny')
  }

  /** Why the client may not register, or undefined if it may. */
  whyNoRegistration({ isRemote }: Applicant): string | undefined {
    const askOperator = 'ask an operator for an account'
    // With client certificates, anyone could otherwise take a device's name, and its permissions.
    if (this.own.get('registration') === 'deny' || hasExternalUsers(this.needs.options))
      return `registration is closed, ${askOperator}`
    const remedy = `${askOperator}, or start the servers with --registration open`
    if (this.registration === 'deny') return `registration is closed, ${remedy}`
    if (this.registration === 'default' && isRemote)
      return `registration is closed to other machines, ${remedy}`
    return undefined
  }

  /** Why only an operator may give out this name, or undefined if a client may take it. */
  whyReserved(username: string): string | undefined {
    if (!this.#hasInheritance(username)) return undefined
    return 'a deleted user had this name, and ACL rules still grant it access: only "jwp users add" can reuse it'
  }

  /**
   * Why the cluster cannot take a restriction that a restart would forget, or undefined if it can.
   * @param what such as `ban`
   */
  whyNotKept(what: string): string | undefined {
    if (this.needs.options.disk !== undefined || this.verdictOn('volatile') !== 'allow') return undefined
    return `nothing was changed: a network can reach this cluster, and a restart would forget the ${what}: start the servers with --data`
  }

  /** The restrictions that this server has from the log alone, as flags, to compare with those of older servers. */
  inheritedFlags(): SharedSetting[] {
    return storedSettings
      .filter((setting) => !this.own.has(setting) && this.needs.permissions.setting(setting) === 'deny')
      .map((setting) => ({ flag: `--${setting}`, value: setting === 'anonymous' ? 'deny' : 'closed' }))
  }

  describe(): AdmissionSettings {
    const anonymous = this.verdictOn('anonymous')
    return {
      anonymous: anonymous === 'default' ? 'local' : anonymous,
      registration: ({ allow: 'open', deny: 'closed', default: 'local' } as const)[this.registration],
      access: this.needs.permissions.now.isOpenTo(undefined) ? 'open' : 'closed',
    }
  }

  /** Whether a new owner of the name would get the rights of a deleted one. */
  #hasInheritance(username: string): boolean {
    const { amendments, permissions } = this.needs
    if (amendments.deletedOf(username).length === 0) return false
    return permissions.rulesInForce().some((row) => {
      const isByName = row.hasPlaceholders === true && row.filter.split('/').includes('{user}')
      return verdictOf(row) === 'allow' && (row.who === `user:${username}` || isByName)
    })
  }
}
