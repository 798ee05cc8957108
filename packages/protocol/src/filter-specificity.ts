/** A key that sorts filters by specificity, level by level: the filter's end or a name beats `+`, which beats `#`. */
export const specificityOf = (filter: string): string =>
  `${filter
    .split('/')
    .map((level) => (level === '#' ? 0 : level === '+' ? 1 : 2))
    .join('')}3`
