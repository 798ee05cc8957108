"""A lamp with a thermometer, as an ordinary MQTT client. Usage: device.py [HOST:PORT ...]"""
import itertools
import sys
import time

import paho.mqtt.client as mqtt

servers = sys.argv[1:] or ["localhost:3781", "localhost:3782", "localhost:3783"]
state = "OFF"
celsius = 20.0


def on_connect(client, _userdata, _flags, code):
    if code != 0:
        print(mqtt.connack_string(code), flush=True)
        return
    client.subscribe("lamp/set", qos=1)
    client.publish("lamp/status", "online", qos=1, retain=True)
    client.publish("lamp/state", state, qos=1, retain=True)


def on_message(client, _userdata, message):
    global state
    if message.payload in (b"ON", b"OFF"):
        state = message.payload.decode()
        print("lamp is", state, flush=True)
        client.publish("lamp/state", state, qos=1, retain=True)


# Paho 2 must be told which callback signatures to use.
api = [mqtt.CallbackAPIVersion.VERSION1] if hasattr(mqtt, "CallbackAPIVersion") else []
# The session is persistent: commands that arrive during a failover wait in the cluster.
client = mqtt.Client(*api, client_id="lamp", clean_session=False)
client.will_set("lamp/status", "offline", qos=1, retain=True)
client.on_connect = on_connect
client.on_message = on_message

next_reading = 0
for server in itertools.cycle(servers):
    host, port = server.rsplit(":", 1)
    try:
        client.connect(host, int(port), keepalive=5)
    except OSError as error:
        print(f"{server}: {error}", flush=True)
    else:
        while client.loop(timeout=0.2) == mqtt.MQTT_ERR_SUCCESS:
            if time.monotonic() >= next_reading:
                next_reading = time.monotonic() + 1
                celsius += ((35 if state == "ON" else 20) - celsius) / 10
                client.publish("lamp/celsius", f"{celsius:.1f}", retain=True)
    time.sleep(0.2)
