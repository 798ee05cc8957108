/** Follows the tree of servers. The header needs it in every view. */
import { useEffect, useState } from 'preact/hooks'
import { pastWith, type Past } from './past.js'
import { followTree } from './tree-source.js'

export interface FollowedTree {
  readonly past: Past | undefined
  /** `performance.now()` at the last change. */
  readonly seenMs: number
  readonly mayAct: boolean
  readonly refusal: string | undefined
  /** Connects again after a refusal. */
  readonly follow: () => void
}

export function useTree(): FollowedTree {
  const [past, setPast] = useState<Past>()
  const [seenMs, setSeenMs] = useState(0)
  const [mayAct, setMayAct] = useState(false)
  const [refusal, setRefusal] = useState<string>()
  const follow = (): void => {
    setRefusal(undefined)
    void followTree({
      onChange: (change) => {
        setPast((past) => pastWith(past, change))
        setSeenMs(performance.now())
      },
      onMay: setMayAct,
      onRefused: (why) => {
        setPast(undefined)
        setRefusal(why)
      },
    })
  }
  useEffect(follow, [])
  return { past, seenMs, mayAct, refusal, follow }
}
