/** What a web page needs to display a simulation and let users inject faults. */
export type { Lamp } from '../checks/live/lamp.js'
export type { Lamps } from '../checks/live/live-judge.js'
export { deeds, type Act, type Deed } from './deed.js'
export type { Flight, FlightKind } from './flights.js'
export type { LineState } from './perform.js'
export type { CloseLook, Picture, SeenClient, SeenServer } from './picture.js'
export { PlayWorld } from './play-world.js'
export type { WatchedWorld } from './watched-world.js'
export {
  mostMessagesPerSecond,
  mostServers,
  sceneModes,
  serverNameAt,
  type Scene,
  type SceneMode,
} from './scene.js'
export type { StoryLine } from './story.js'
