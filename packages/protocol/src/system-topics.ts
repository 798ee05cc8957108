/** Topics that only servers publish to, and only while an ACL rule that names them allows a subscriber to read them. */

/** Changes of the tree. */
export const eventsTopic = '$sys/events'
/** Clients that connect and disconnect. Feature level 6. */
export const clientsTopic = '$sys/clients'

export const isSystemTopic = (name: string | undefined): boolean =>
  name === eventsTopic || name === clientsTopic
