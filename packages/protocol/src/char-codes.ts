/** Arrays for `String.fromCharCode`. Among many topics, a new one for each name is much of a message's garbage. */
const byLength = Array.from({ length: 65 }, (_, length) => new Array<number>(length).fill(0))

/** Valid until the next call. */
export const codesOfLength = (length: number): number[] => byLength[length] ?? new Array<number>(length)
