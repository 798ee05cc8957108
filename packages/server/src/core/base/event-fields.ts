/** Event field names, shared by the server log, `jwp events` and `$sys/events`. */

/**
 * Fields that the logger sets itself. An event field of the same name would overwrite them or be appended to the
 * message.
 */
const ownFields = new Set(['server', 'level', 'message', 'timestamp', 'stack', 'splat'])

/** Prefixes the event fields that clash with the logger's own: `server` becomes `event_server`. */
export function besideOwnFields(details: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(details).map(([key, value]) => [
      ownFields.has(key) ? `event_${key}` : key,
      value as unknown,
    ]),
  )
}
