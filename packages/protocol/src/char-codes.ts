/**
 * Reusable arrays for `String.fromCharCode`. With many topics, allocating one per name would be much of a message's
 * garbage.
 */
const byLength = Array.from({ length: 65 }, (_, length) => new Array<number>(length).fill(0))

/** A scratch array, valid until the next call. */
export const codesOfLength = (length: number): number[] => byLength[length] ?? new Array<number>(length)
