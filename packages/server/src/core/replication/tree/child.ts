/** A child's identity, shared by all components. Each component keeps its own per-child state, such as a log index. */
import type { Address, LinkId, ServerId } from '@jwp/protocol'
import type { MemberId } from '@jwp/protocol/internal'

export interface Child {
  readonly link: LinkId
  readonly id: ServerId
  readonly address: Address
  /** The highest feature level that it supports. */
  readonly speaks: number
  /** In strict mode. */
  readonly member?: MemberId | undefined
}
