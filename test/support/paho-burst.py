"""Publishes faster than the server allows, with a short keep-alive, and prints its pings. Arguments: port, QoS."""
import sys

import paho.mqtt.client as mqtt

port, qos = map(int, sys.argv[1:])
client = mqtt.Client()
client.will_set("burst", "will")
client.on_log = lambda _client, _data, _level, text: "PING" in text and print(text)
client.on_disconnect = lambda *_: print("disconnected")
client.max_inflight_messages_set(0)
client.connect("127.0.0.1", port, keepalive=3)
while not client.is_connected():
    client.loop()
for n in range(5000):
    client.publish("burst", str(n).ljust(100), qos)
client.loop_forever()
