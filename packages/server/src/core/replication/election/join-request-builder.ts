/**
 * Builds AUTHENTICATE, the join request of a server without a parent, or of a root that merges its tree into another.
 */
import type { Address, ServerMessageOf } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { SupportedLevels } from '../levels/supported-levels.js'
import type { Log } from '../log/log.js'
import type { Forks } from '../pipeline/forks.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { StrictElection } from './strict-election.js'

interface JoinRequestBuilderNeeds extends Pick<Shared, 'options' | 'self'> {
  readonly children: Pick<Children, 'treeSize'>
  readonly supportedLevels: Pick<SupportedLevels, 'below' | 'newest' | 'own'>
  readonly forks: Pick<Forks, 'requestFields'>
  readonly log: Pick<Log, 'base' | 'lineage'>
  readonly role: Pick<RoleKeeper, 'rootSinceMs'>
  readonly strict?: Pick<StrictElection, 'join'> | undefined
}

export class JoinRequestBuilder {
  constructor(private readonly needs: JoinRequestBuilderNeeds) {}

  /**
   * @param kind.dry a poll: asks whether we would be accepted, without side effects
   * @param kind.root we are a root and bring our tree
   */
  to(
    { secret }: Address,
    kind: { readonly dry: boolean; readonly root: boolean },
  ): ServerMessageOf<'AUTHENTICATE'> {
    const { self, log, children, role, supportedLevels, forks, options, strict } = this.needs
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
      size: children.treeSize(),
      sinceMs: role.rootSinceMs,
      root: kind.root,
      dry: kind.dry,
      speaks: supportedLevels.newest,
      levels: kind.root ? supportedLevels.below() : supportedLevels.own(),
      ...forks.requestFields(kind.root),
      settings: kind.dry ? undefined : options.settings,
      ...(strict && { strict: strict.join }),
    }
  }
}
