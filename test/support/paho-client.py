"""A Paho client with a persistent session. It prints what arrives under load/#, and publishes `TOPIC QOS TEXT` lines."""
import collections
import sys
import threading
import time

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

port, version, username, password = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4]
client = mqtt.Client(client_id=f"paho-{version}", protocol=version, clean_session=None if version == 5 else False)
client.username_pw_set(username, password)
subscribed = False


def on_connect(_client, _data, _flags, code, *_properties):
    global connected
    connected = code == 0
    # Only once: the session must keep the subscription.
    if connected and not subscribed:
        client.subscribe("load/#", 2)


def on_subscribe(*_arguments):
    global subscribed
    subscribed = True
    print("subscribed")


client.on_connect = on_connect
client.on_subscribe = on_subscribe
client.on_message = lambda _client, _data, message: print(message.topic, message.payload.decode())
session = {}
if version == 5:
    session = {"clean_start": False, "properties": Properties(PacketTypes.CONNECT)}
    session["properties"].SessionExpiryInterval = 600
client.connect_async("127.0.0.1", port, **session)
lines = collections.deque()
threading.Thread(target=lambda: [lines.append(line) for line in sys.stdin], daemon=True).start()
# One thread, which publishes only after CONNACK: otherwise Paho sends new messages ahead of those that it must repeat.
while True:
    # After two reconnects without a CONNACK between them, Paho would send PUBLISH again instead of PUBREL.
    for message in client._out_messages.values():
        if message.state == mqtt.mqtt_ms_resend_pubrel:
            message.state = mqtt.mqtt_ms_wait_for_pubcomp
    try:
        client.reconnect()
    except OSError:
        pass
    connected = False
    while client.socket() is not None and client.loop(0.01) == mqtt.MQTT_ERR_SUCCESS:
        while connected and lines and client.socket() is not None:
            topic, qos, text = lines.popleft().split()
            client.publish(topic, text, int(qos))
    time.sleep(0.1)
