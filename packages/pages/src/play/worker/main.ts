/** The worker for interactive simulations. */
import { PlayWorld } from '@jwp/simulator/play'
import { browserPlatform } from './platform.js'
import { serveWorlds } from './serve-worlds.js'

serveWorlds(({ scene }) => new PlayWorld(scene, browserPlatform))
