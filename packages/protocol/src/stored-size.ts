/** The size limits of messages that are longer than a client's line. Only MQTT clients can publish them. */

/** The highest value of `--mqtt-max-packet`. */
export const maxMqttPacketBytes = 16_777_216
/**
 * The longest stored message: the largest MQTT packet in base64, plus its metadata. One such
 * message and a batch of others must fit in `maxFrameBytes`.
 */
export const maxStoredBytes = 23_068_672
