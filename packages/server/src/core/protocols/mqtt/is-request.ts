/** Tells the packets that the server must handle even if their client has not waited for CONNACK. */
import type { ClientPacket } from './packets.js'

export const isRequest = ({ type }: ClientPacket): boolean => type === 'publish' || type.endsWith('subscribe')
