/** The worker that replays `jwp sim` runs. It is fetched only when the URL names one. */
import { DrawnWorld } from '@jwp/simulator/world'
import { browserPlatform } from './platform.js'
import { serveWorlds } from './serve-worlds.js'

serveWorlds(({ scene, faults = 'processes' }) => new DrawnWorld(scene.seed, faults, browserPlatform))
