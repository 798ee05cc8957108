/** Compares the options that must match on all servers with those of a new neighbour. */
import type { ServerStatus } from '@jwp/protocol'
import type { ServerEvent } from '../../base/events.js'

type Settings = ServerStatus['settings']

/** An option that one of the two releases lacks is no mismatch. */
export function settingMismatches(name: string, own: Settings = [], theirs: Settings = []): ServerEvent[] {
  return own.flatMap(({ flag, value, secret, isAdvisory }): ServerEvent[] => {
    const other = theirs.find((each) => each.flag === flag)
    if (other === undefined || (other.value === value && other.secret === secret)) return []
    const values =
      other.value === value
        ? `differs between this server and ${name} (the values are not logged)`
        : `is ${value} here, but ${other.value} at ${name}`
    return [
      {
        event: 'warning',
        info: `${flag} ${values}: it ${isAdvisory === true ? 'should' : 'must'} match on all servers`,
      },
    ]
  })
}
