/** The members of a topic's room. */
import type { Activity, Room, RoomMember } from '@jwp/client'
import { useEffect, useState } from 'react'
import { useView, type Reloadable, type Source, type View } from './use-view.js'

export interface RoomMembers<State = Activity> extends View, Reloadable {
  /** One for each connection, so a user may appear more than once. `id` serves as the React key. */
  readonly members: readonly (RoomMember<State> & { readonly id: string; readonly own: boolean })[]
}

interface Watched<State> extends Omit<RoomMembers<State>, 'reload'> {
  readonly room?: Room<State>
}

const initial: Omit<Watched<never>, 'room'> = { members: [], isLoading: true, error: undefined }

/**
 * @param topic undefined watches nothing
 * @param state this member's state, which is sent whenever its JSON changes. Without one, the room is only watched
 */
export function useRoom<State = Activity>(topic: string | undefined, state?: State): RoomMembers<State> {
  const { room, ...view } = useView<Watched<State>>(topic, initial, follow)
  const [failure, setFailure] = useState<{ room: object; json: unknown; error: Error }>()
  const json = JSON.stringify(state) as string | undefined
  useEffect(() => {
    const change = state === undefined ? room?.leave() : room?.set(state)
    change?.catch((error: Error) => setFailure({ room: room!, json, error }))
  }, [room, json])
  const isCurrent = failure !== undefined && failure.room === room && failure.json === json
  return { ...view, error: view.error ?? (isCurrent ? failure.error : undefined) }
}

function follow<State>({ connection, topic, signal, show }: Source<Watched<State>>): Promise<void> {
  return new Promise((resolve, reject) => {
    const room = connection.presence<State>(topic, { signal })
    const update = (): void => {
      const members = Array.from(room.members, ([id, member]) => ({ ...member, id, own: id === room.id }))
      show({ members, isLoading: false })
    }
    show({ room })
    room.ready.then(update, reject)
    room.on('change', update).on('closed', (error) => {
      update()
      if (error === undefined) resolve()
      else reject(error)
    })
  })
}
