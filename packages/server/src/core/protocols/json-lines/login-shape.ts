/** Decodes the fields of LOGIN. */
import { anonymous, clientProtocolVersions, features as known, highestInCommon } from '@jwp/protocol'
import type { LoginRequest } from '../../broker/accounts/login-request.js'
import { InvalidCommand } from '../../broker/invalid-command.js'
import type { ClientFeatures } from '../../broker/sessions/client-state.js'
import { credentialsOf, type Fields } from '../arguments.js'
import {
  ackLevelOf,
  choiceOf,
  deviceOf,
  holderOf,
  isCount,
  placedUpToOf,
  resumeOf,
  versionsOf,
} from './command-shapes.js'

/** @throws InvalidCommand: a line of a wrong shape must not cost a hash */
export function loginRequestOf(fields: Fields, hasCertificate = false): LoginRequest {
  const { username, secret, token } = credentialsOf(fields, hasCertificate)
  const features = featuresOf(fields['features'] ?? [])
  const ackLevel = ackLevelOf(fields)
  const resume = resumeOf(fields)
  const holder = holderOf(fields)
  const placedUpTo = features.wantsPositions ? placedUpToOf(fields) : undefined
  const choice = features.usesTopics ? choiceOf(fields) : undefined
  // Anonymous users have no backlog.
  const device = features.usesTopics && username !== anonymous ? deviceOf(fields) : ''
  const versions = features.isNegotiated ? versionsOf(fields) : clientProtocolVersions
  return {
    ...{ username, secret, token, features, ackLevel, resume, holder, placedUpTo, choice, device, versions },
    clientId: device,
    ticket: ticketOf(fields),
    maxAgeMs: maxAgeOf(fields),
    version: highestInCommon(clientProtocolVersions, versions),
  }
}

/** Unknown features are ignored. @throws InvalidCommand */
export function featuresOf(asked: unknown): ClientFeatures {
  if (!Array.isArray(asked) || asked.length > 32)
    throw new InvalidCommand('features must be a short array of names')
  const names = known.filter((name) => asked.includes(name))
  return {
    names,
    isNegotiated: names.length > 0,
    numbersMessages: names.includes('ack'),
    confirmsDelivery: names.includes('resume'),
    wantsServers: names.includes('servers'),
    wantsPresence: names.includes('presence'),
    usesTopics: names.includes('topics'),
    wantsPositions: names.includes('places'),
    acceptsRefusals: names.includes('refusals'),
    wantsTickets: names.includes('tickets'),
    renewsLogin: names.includes('renewal'),
    acceptsGaps: false,
    joinsGroups: names.includes('groups'),
    readsHistory: names.includes('history'),
    tracksCursors: names.includes('cursors'),
  }
}

/** A malformed age allows no cached answer. */
const maxAgeOf = ({ maxAgeMs }: Fields): number | undefined =>
  maxAgeMs === undefined || isCount(maxAgeMs) ? maxAgeMs : 0

const maxTicketLength = 2_048

/** A malformed ticket is treated like a stale one: the secret is hashed. */
const ticketOf = ({ ticket }: Fields): string | undefined =>
  typeof ticket === 'string' && ticket.length <= maxTicketLength ? ticket : undefined
