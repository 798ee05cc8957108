/** Feature level 8 introduces no new kind of log entry. It adds operations and fields to existing kinds. */
export const levelEight = 8
