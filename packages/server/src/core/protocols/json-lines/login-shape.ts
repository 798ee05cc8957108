/** Decodes the fields of LOGIN. */
import { anonymous, clientProtocolVersions, highestInCommon } from '@jwp/protocol'
import type { LoginRequest } from '../../broker/accounts/login-request.js'
import { credentialsOf, type Fields } from '../arguments.js'
import {
  ackLevelOf,
  choiceOf,
  deviceOf,
  featuresOf,
  holderOf,
  placedUpToOf,
  resumeOf,
  versionsOf,
} from './command-shapes.js'

/** @throws InvalidCommand: a line of a wrong shape must not cost a hash */
export function loginRequestOf(fields: Fields): LoginRequest {
  const { username, secret, token } = credentialsOf(fields)
  const features = featuresOf(fields)
  const ackLevel = ackLevelOf(fields)
  const resume = resumeOf(fields)
  const holder = holderOf(fields)
  const placedUpTo = features.has('places') ? placedUpToOf(fields) : undefined
  const choice = features.has('topics') ? choiceOf(fields) : undefined
  // Anonymous users have no backlog.
  const device = features.has('topics') && username !== anonymous ? deviceOf(fields) : ''
  const versions = features.size > 0 ? versionsOf(fields) : clientProtocolVersions
  return {
    ...{ username, secret, token, features, ackLevel, resume, holder, placedUpTo, choice, device, versions },
    ticket: ticketOf(fields),
    version: highestInCommon(clientProtocolVersions, versions),
  }
}

const maxTicketLength = 2_048

/** A malformed ticket is treated like a stale one: the secret is hashed. */
const ticketOf = ({ ticket }: Fields): string | undefined =>
  typeof ticket === 'string' && ticket.length <= maxTicketLength ? ticket : undefined
