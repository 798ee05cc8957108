/** Feature level 8 introduces no new kind of log entry. Its servers honour the stored settings for who gets in. */
export const levelEight = 8
