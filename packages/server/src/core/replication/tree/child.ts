/** A child's identity, shared by all components. Each component keeps its own per-child state, such as a log index. */
import type { Address, LinkId, ServerId } from '@jwp/protocol'
import type { MemberId } from '@jwp/protocol/internal'

export interface Child {
  readonly link: LinkId
  readonly id: ServerId
  readonly address: Address
  /** The highest feature level that the child supports. */
  readonly speaks: number
  /** The child's member id, in strict mode only. */
  readonly member?: MemberId | undefined
}
