'use client'
/**
 * @jwp/client/react: a provider that holds a connection, and hooks for its state, a topic's messages, a retained value
 * and a room. On a server, nothing connects, and the hooks return their initial state.
 */
export { JwpProvider, useConnection, type ConnectionState, type JwpProviderProps } from './provider.js'
export { useMessages, type Messages, type MessagesOptions } from './use-messages.js'
export { useRetained, type Retained } from './use-retained.js'
export { useRoom, type RoomMembers } from './use-room.js'
