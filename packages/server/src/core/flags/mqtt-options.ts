/** The cluster-wide options for MQTT clients. */
import { defineOptions, duration, size } from '@jwp/protocol/options'
import { groups } from './groups.js'

export const mqttOptions = defineOptions({
  mqttMaxPacketBytes: {
    flag: 'mqtt-max-packet',
    kind: size,
    default: 2_097_152,
    max: 2_097_152,
    env: 'JWP_MQTT_MAX_PACKET',
    group: groups.clients,
    help: 'Largest MQTT packet that a client may send; a binary payload fits in the log only up to 1.5 MB',
    raise: 'more memory per connection',
    lower: 'clients with larger packets are disconnected',
  },
  mqttMaxKeepAliveMs: {
    flag: 'mqtt-max-keep-alive',
    kind: duration,
    default: 0,
    max: 65_535_000,
    env: 'JWP_MQTT_MAX_KEEP_ALIVE',
    group: groups.clients,
    core: 'limits.maxKeepAliveMs',
    help: 'Longest keep-alive interval of MQTT 5 clients, which are told to use it; 0: each client chooses',
    raise: 'dead clients are noticed later',
    lower: 'idle devices must wake more often',
  },
  mqttSysIntervalMs: {
    flag: 'mqtt-sys-interval',
    kind: duration,
    default: 10_000,
    env: 'JWP_MQTT_SYS_INTERVAL',
    group: groups.clients,
    core: 'limits.statisticsEveryMs',
    help: 'Interval of the statistics under $SYS/broker; 0 turns them off',
    raise: 'older figures',
    lower: 'more traffic',
  },
  willGraceMs: {
    flag: 'mqtt-will-grace',
    kind: duration,
    default: 10_000,
    env: 'JWP_MQTT_WILL_GRACE',
    group: groups.clients,
    core: 'timing.willGraceMs',
    help: "How long a lost server's MQTT clients have to reconnect before their wills are published",
    raise: 'wills of clients that died with their server come later',
    lower: 'shorter partitions publish the wills of living clients',
  },
})
