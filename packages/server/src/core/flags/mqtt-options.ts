/** The cluster-wide options for MQTT clients. */
import { maxMqttPacketBytes } from '@jwp/protocol/internal'
import { defineOptions, duration, size, toggle } from '@jwp/protocol/options'
import { groups } from './groups.js'

export const mqttOptions = defineOptions({
  mqttMaxPacketBytes: {
    flag: 'mqtt-max-packet',
    kind: size,
    default: 2_097_152,
    max: maxMqttPacketBytes,
    env: 'JWP_MQTT_MAX_PACKET',
    group: groups.clients,
    help: 'Largest MQTT packet that a client may send',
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
  mqttQuietDenials: {
    flag: 'mqtt-quiet-denials',
    kind: toggle,
    default: false,
    env: 'JWP_MQTT_QUIET_DENIALS',
    group: groups.clients,
    core: 'limits.hasQuietDenials',
    shouldMatch: true,
    help: 'Grant MQTT filters and admit wills that the ACLs deny, as Mosquitto does; they deliver nothing, and are logged',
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
