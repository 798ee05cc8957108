/** For comparing secrets. The running time depends only on the length of `given`. */
export function equalInConstantTime(given: string, expected: string): boolean {
  let difference = given.length ^ expected.length
  // Past the end, `charCodeAt` gives NaN, which acts as 0; the lengths already differ then.
  for (let i = 0; i < given.length; i++) difference |= given.charCodeAt(i) ^ expected.charCodeAt(i)
  return difference === 0
}
