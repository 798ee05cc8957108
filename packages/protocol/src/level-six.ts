/** This feature level has no entry kind of its own: it adds tables, and fields to existing kinds. */
export const levelSix = 6
