/** Builds AUTHENTICATE, the join request of an orphan or of a junior root. */
import type { Address, ServerMessageOf } from '@jwp/protocol'
import type { Log } from '../log/log.js'
import type { ServerOptions } from '../../options.js'
import type { Self } from '../../self.js'
import type { Children } from './children.js'
import type { Origins } from './origins.js'
import type { RoleKeeper } from './role.js'
import type { SupportedLevels } from './supported-levels.js'

export interface JoinQuestionNeeds {
  readonly self: Pick<Self, 'id' | 'address'>
  readonly options: Pick<ServerOptions, 'settings'>
  readonly origins: Pick<Origins, 'own'>
  readonly log: Pick<Log, 'lineage' | 'base' | 'last'>
  readonly children: Pick<Children, 'treeSize'>
  readonly role: Pick<RoleKeeper, 'rootSinceMs'>
  readonly supportedLevels: Pick<SupportedLevels, 'newest' | 'own' | 'below'>
}

export class JoinQuestion {
  readonly #needs: JoinQuestionNeeds

  constructor(needs: JoinQuestionNeeds) {
    this.#needs = needs
  }

  /**
   * @param kind.dry a poll: asks whether we would be accepted, without side effects
   * @param kind.root we are a root and bring our tree
   */
  to(
    { secret }: Address,
    kind: { readonly dry: boolean; readonly root: boolean },
  ): ServerMessageOf<'AUTHENTICATE'> {
    const { self, log, children, role, supportedLevels, origins, options } = this.#needs
    return {
      type: 'AUTHENTICATE',
      secret,
      mysecret: self.address.secret,
      name: self.address.name,
      hostname: self.address.host,
      port: self.address.port,
      id: self.id,
      lineage: log.lineage,
      base: log.base,
      length: log.last,
      size: children.treeSize(),
      sinceMs: role.rootSinceMs,
      root: kind.root,
      dry: kind.dry,
      speaks: supportedLevels.newest,
      levels: kind.root ? supportedLevels.below() : supportedLevels.own(),
      origin: origins.own(),
      settings: kind.dry ? undefined : options.settings,
    }
  }
}
