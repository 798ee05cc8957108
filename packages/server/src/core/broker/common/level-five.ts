/** This feature level has no entry kind of its own: it adds operations and fields to existing ones. */
export const levelFive = 5
