/** Cluster feature level 5. It introduces no kind of log entry, only operations and fields in the existing kinds. */
export const levelFive = 5
