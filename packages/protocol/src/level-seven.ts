/** Feature level 7 introduces no new kind of log entry. It adds fields to existing kinds. */
export const levelSeven = 7
