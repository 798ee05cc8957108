/** Times as people type them in ISO 8601. */

const pattern = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d(?::?\d\d)?)?)?$/i

export interface IsoTime {
  /** A form that `Date.parse` reads, as local time if it has no zone. */
  readonly text: string
  readonly hasTime: boolean
  readonly hasZone: boolean
}

/** Returns undefined for an invalid time. `Date.parse` alone would read 30 February as a day in March. */
export function readIsoTime(typed: string): IsoTime | undefined {
  const [, day, time, zone = ''] = pattern.exec(typed) ?? []
  if (day === undefined) return undefined
  const [year, month, date] = day.split('-').map(Number) as [number, number, number]
  if (Date.UTC(year, month - 1, date) >= Date.UTC(year, month, 1)) return undefined
  const offset =
    zone.length < 3 ? zone.toUpperCase() : `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : '00'}`
  const text = `${day}T${time?.replace(',', '.') ?? '00:00'}${offset}`
  if (Number.isNaN(Date.parse(text))) return undefined
  return { text, hasTime: time !== undefined, hasZone: zone !== '' }
}
