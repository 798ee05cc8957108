/** Defaults that more than one option or package has. */

export const defaultHost = 'localhost'
/** Where a clock listens, and where servers look for it. */
export const defaultClockPort = 3_779
/** The first server's port in the examples and in `jwp up`. */
export const defaultServerPort = 3_781
/** The default limit on connections from one address, which is also the largest burst of new ones. */
export const defaultConnectionsPerAddress = 4_096
/** New connections per second from one address, once it has had its burst. */
export const newConnectionsPerSecond = 200
