/** Follows the tree of servers. The header needs it in every view. */
import { useEffect, useState } from 'preact/hooks'
import { applyChange, withGone, type ClusterState } from './cluster-state.js'
import { followTree } from './tree-source.js'

export interface FollowedTree {
  readonly cluster: ClusterState | undefined
  /** `performance.now()` at the last change. */
  readonly seenMs: number
  readonly mayAct: boolean
  readonly refusal: string | undefined
  /** Connects again after a refusal. */
  readonly follow: () => void
}

export function useTree(): FollowedTree {
  const [cluster, setCluster] = useState<ClusterState>()
  const [seenMs, setSeenMs] = useState(0)
  const [mayAct, setMayAct] = useState(false)
  const [refusal, setRefusal] = useState<string>()
  const follow = (): void => {
    setRefusal(undefined)
    void followTree({
      onChange: (change, isWhole) => {
        setCluster((cluster) => applyChange(cluster, isWhole ? withGone(cluster, change) : change))
        setSeenMs(performance.now())
      },
      onMay: setMayAct,
      onRefused: (why) => {
        setCluster(undefined)
        setRefusal(why)
      },
    })
  }
  useEffect(follow, [])
  return { cluster, seenMs, mayAct, refusal, follow }
}
