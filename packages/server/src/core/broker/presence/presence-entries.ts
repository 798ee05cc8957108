/** A parsed presence entry. Every server skips a malformed body. */
import {
  cursorBodyShape,
  deliveredBodyShape,
  durableBodyShape,
  goneBodyShape,
  loginBodyShape,
  logoutBodyShape,
  MalformedMessage,
  type Check,
  type CursorBody,
  type DeliveredBody,
  type DurableBody,
  type GoneBody,
  type LogEntry,
  type LoginBody,
  type LogoutBody,
  type Platform,
} from '@jwp/protocol'

export type PresenceEntry =
  | { readonly kind: 'login'; readonly body: LoginBody }
  | { readonly kind: 'logout'; readonly body: LogoutBody }
  | { readonly kind: 'gone'; readonly body: GoneBody }
  | { readonly kind: 'delivered'; readonly body: DeliveredBody }
  | { readonly kind: 'durable'; readonly body: DurableBody }
  | { readonly kind: 'cursor'; readonly body: CursorBody }

type Reader = (entry: LogEntry, platform: Pick<Platform, 'decodeUtf8'>) => PresenceEntry | undefined

/** Undefined for other kinds and malformed bodies. */
export const presenceEntryOf: Reader = ({ kind, body }, platform) => {
  const read = <Body>(shape: Check<Body>): Body => shape(JSON.parse(platform.decodeUtf8(body)), kind)
  try {
    switch (kind) {
      case 'login':
        return { kind, body: read(loginBodyShape) }
      case 'logout':
        return { kind, body: read(logoutBodyShape) }
      case 'gone':
        return { kind, body: read(goneBodyShape) }
      case 'delivered':
        return { kind, body: read(deliveredBodyShape) }
      case 'durable':
        return { kind, body: read(durableBodyShape) }
      case 'cursor':
        return { kind, body: read(cursorBodyShape) }
      default:
        return undefined
    }
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}
