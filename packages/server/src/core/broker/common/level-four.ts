/** Feature level 4 adds operations and fields to existing entry kinds. */
import { levelOfKind } from '@jwp/protocol'

/** Opening this kind at the `LevelGate` allows them. */
export const levelFourKind = 'rule'
export const levelFour = levelOfKind[levelFourKind]
