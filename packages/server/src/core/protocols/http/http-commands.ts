/** The broker's commands for an HTTP request. */
import { clientProtocolVersions, type ReplayStart, type Resume } from '@jwp/protocol'
import type { Command, Message } from '../../broker/common/commands.js'
import type { Decoded } from '../../broker/common/invalid-command.js'
import { noFeatures, type ClientFeatures } from '../../broker/common/client-state.js'
import { attempt, credentialsOf, filtersOf, retainOf, topicOf } from '../arguments.js'

export interface HttpLogin {
  readonly credentials: { readonly username: string; readonly secret?: string; readonly token?: string }
  readonly features: Partial<ClientFeatures>
  readonly filters?: readonly string[]
  readonly resume: Resume | undefined
  readonly clientId?: string
  readonly placedUpTo?: number | undefined
}

export const loginCommand = (
  login: Omit<HttpLogin, 'credentials'> & { readonly credentials: Partial<HttpLogin['credentials']> },
): Decoded<Command> =>
  attempt(
    ({ credentials, features, filters = [], resume, placedUpTo, clientId = '' }): Command => ({
      type: 'login',
      request: {
        ...credentialsOf(credentials),
        features: { ...noFeatures, isNegotiated: true, ...features },
        choice:
          features.usesTopics === true
            ? { filters: filtersOf(filters, 'subscribe'), broadcasts: false, window: undefined }
            : undefined,
        resume,
        placedUpTo,
        ackLevel: 'logged',
        ticket: undefined,
        holder: '',
        device: '',
        clientId,
        versions: clientProtocolVersions,
        version: clientProtocolVersions[1],
      },
    }),
    login,
  )

export const subscribeCommand = (
  filters: readonly string[],
  from: ReplayStart | undefined,
): Decoded<Command> =>
  attempt((given): Command => ({ type: 'subscribe', filters: filtersOf(given, 'filters'), from }), filters)

export const publishCommand = (
  id: number,
  payload: Uint8Array,
  topic: string | undefined,
  retain: boolean,
  isRaw = false,
  more: Pick<Message, 'expirySeconds' | 'replaces'> = {},
): Command => ({
  type: 'publish',
  id,
  message: attempt(
    (given) => ({ ...more, payload, isRaw, topic: topicOf(given), isRetained: retainOf(given) }),
    {
      topic,
      retain,
    },
  ),
})
