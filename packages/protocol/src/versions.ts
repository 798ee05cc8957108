/**
 * Protocol version negotiation: each side sends the range that it supports, and the highest common version is used. The
 * range's field is the same in every version, so that even incompatible peers can report the mismatch.
 */

/** Oldest and newest version that is known. */
export type VersionRange = readonly [oldest: number, newest: number]

/**
 * The server, client and clock protocols are versioned independently. Raise the second number with every change to that
 * protocol, and the first when an old version is dropped.
 */
export const serverProtocolVersions: VersionRange = [3, 3]
export const clientProtocolVersions: VersionRange = [1, 1]
export const clockProtocolVersions: VersionRange = [2, 2]

/** The release's version. A test checks that it matches the packages' versions. */
export const softwareVersion = '0.5.0'

/** The highest version in both ranges, or undefined if they do not overlap. */
export function highestInCommon(ours: VersionRange, theirs: VersionRange): number | undefined {
  const newest = Math.min(ours[1], theirs[1])
  return newest >= Math.max(ours[0], theirs[0]) ? newest : undefined
}

/** Parses a peer's version range or single version. Returns undefined if it is invalid. */
export function versionRangeFrom(value: unknown): VersionRange | undefined {
  const isPair = Array.isArray(value) && value.length === 2
  const [oldest, newest] = (isPair ? value : [value, value]) as readonly unknown[]
  if (!isVersion(oldest) || !isVersion(newest) || oldest > newest) return undefined
  return [oldest, newest]
}

/** Describes a range as `version 1` or `versions 1 to 3`, or names the one release that sends no version. */
export function versionsInWords(range: VersionRange | undefined): string {
  if (range === undefined) return 'the unversioned protocol of JWP release fe26327'
  return range[0] === range[1] ? `version ${range[0]}` : `versions ${range[0]} to ${range[1]}`
}

/** Why there is no common version. `us`: the side that reports it, such as "this server". */
export function noVersionInCommon(
  us: string,
  ours: VersionRange,
  them: string,
  theirs: VersionRange | undefined,
): string {
  return `no protocol version in common: ${us} speaks ${versionsInWords(ours)}, ${them} ${versionsInWords(theirs)}`
}

const isVersion = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0
