/** Feature level 6 introduces no new kind of log entry. It adds replicated tables, and new fields in existing kinds. */
export const levelSix = 6
