/** Topics that only servers publish to, and only while an ACL rule that names them allows a subscriber to read them. */

/** The topic for changes to the tree of servers. */
export const eventsTopic = '$sys/events'
/** The topic for clients' connects and disconnects. */
export const clientsTopic = '$sys/clients'

export const isSystemTopic = (name: string | undefined): boolean =>
  name === eventsTopic || name === clientsTopic
