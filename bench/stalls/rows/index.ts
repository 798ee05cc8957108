/** Every row. `test/tidy/stall-rows.test.ts` checks that no route, command or endpoint is missing. */
import type { Row } from '../stage.js'
import { clusterRows } from './cluster.js'
import { httpRows } from './http.js'
import { jsonRows } from './json.js'
import { mqttRows } from './mqtt.js'
import { operatorRows } from './operators.js'

export const rows: readonly Row[] = [...httpRows, ...jsonRows, ...mqttRows, ...operatorRows, ...clusterRows]
