/** The nesting depth of a value. It is computed iteratively, since recursion could overflow the stack. */
export function depthOf(value: object): number {
  let depth = 0
  for (let level: object[] = [value]; level.length > 0; depth++) {
    level = level.flatMap((each) =>
      Object.values(each).filter((inner): inner is object => typeof inner === 'object' && inner !== null),
    )
  }
  return depth
}
