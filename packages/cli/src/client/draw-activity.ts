/** A broadcast as one line for people: time, user, what was said. */
import { visibleText, type Activity } from '@jwp/protocol'
import { exactJsonOf } from './exact-json.js'
import type { Palette } from '../terminal/palette.js'

/** `unixMs`: when the network gave the activity its place. `topic` undefined: it is for everybody. */
export function drawActivity(
  activity: Activity,
  unixMs: number,
  palette: Palette,
  topic: string | undefined,
): string {
  const { authenticated_user: user } = activity
  const time = new Date(unixMs).toTimeString().slice(0, 8)
  const about = topic === undefined ? '' : `${palette('dim', visibleText(topic))} `
  return `${palette('dim', time)} ${about}${palette('cyan', visibleText(typeof user === 'string' ? user : '?'))} ${visibleText(textOf(activity))}`
}

/** What `jwp client` itself makes of typed text is shown as text; everything else as JSON. */
function textOf(activity: Activity): string {
  const keys = Object.keys(activity).filter((key) => key !== 'authenticated_user')
  const { text } = activity
  return keys.length === 1 && typeof text === 'string' ? text : exactJsonOf(activity, false)
}
