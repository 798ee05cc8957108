/**
 * @jwp/client: the client library for a JWP cluster, in Node and in browsers. `connect` resolves with a `Connection`,
 * which publishes, subscribes and fails over; `register` creates a user. The other exports are their options, defaults,
 * results and errors, and the helpers `inboxOf` and `payloadOf`.
 */
export type { AckLevel, Activity, Endpoint, NotPublishedReason, RefusalCode } from '@jwp/protocol'
export { inboxOf } from '@jwp/protocol'
export type { ClientTls } from './client-tls.js'
export type { ClientLimits, RoomMember } from '@jwp/client/core'
export { connect } from './connect.js'
export type { ServerAddress } from './addresses.js'
export type { ConnectOptions } from './connect-options.js'
export type { Broadcast, Payload } from './broadcast.js'
export { Connection } from './connection.js'
export type { ConnectionEvents } from './connection-events.js'
export type { ConsumeOptions, Consumer, Job } from './consume-options.js'
export type { Receipt } from './open-sends.js'
export { closeDefaults, connectDefaults, registerDefaults } from './defaults.js'
export * from './errors.js'
export type { HistoryPage } from './history.js'
export type { HistoryOptions } from './history-options.js'
export type { MessageProperties } from './properties.js'
export { payloadOf } from './raw-payload.js'
export { register } from './register.js'
export type { Room, RoomEvents, RoomOptions } from './room.js'
export type { PastStart, SubscribeOptions } from './subscribe-options.js'
export type { Subscription } from './subscription.js'
export type { RegisterOptions } from './register-options.js'
