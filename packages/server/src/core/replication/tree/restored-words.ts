/** Error text for a join rejected because one of the two clusters was restored from a backup. */
export const twoNetworks =
  'one cluster was restored from a backup and the other has newer state, so they cannot merge (to move a server across, start it with an empty --data directory)'
