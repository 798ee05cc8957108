/**
 * Builds AUTHENTICATE, the join request of a server without a parent, or of a root that merges its tree into another.
 */
import type { Address, ServerMessageOf } from '@jwp/protocol'
import type { UnreachableServers } from '../merging/merge-retention.js'
import type { TreeParts } from '../parts.js'
import type { StrictMode } from '../strict/strict-mode.js'

interface JoinRequestBuilderNeeds extends TreeParts {
  readonly strict?: Pick<StrictMode, 'join'> | undefined
  readonly unreachable: Pick<UnreachableServers, 'mergeLength'>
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
    const { self, log, children, role, supportedLevels, origins, options, strict } = this.needs
    const revoked = strict === undefined ? this.needs.host.mergeScreen.latest() : undefined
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
      length: kind.root ? this.needs.unreachable.mergeLength : log.last,
      size: children.treeSize(),
      sinceMs: role.rootSinceMs,
      root: kind.root,
      dry: kind.dry,
      speaks: supportedLevels.newest,
      levels: kind.root ? supportedLevels.below() : supportedLevels.own(),
      origin: origins.own(),
      ...(revoked && { revoked }),
      settings: kind.dry ? undefined : options.settings,
      ...(strict && { strict: strict.join }),
    }
  }
}
