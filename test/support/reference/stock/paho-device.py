"""A Paho device with default options, and so without a client id. Its status topic retains "online" or its will."""
import sys

import paho.mqtt.client as mqtt

host, port, ca_file, username, password, topic = sys.argv[1:]
client = mqtt.Client()
client.tls_set(ca_file)
client.username_pw_set(username, password)
client.will_set(topic, "offline", qos=1, retain=True)
client.on_connect = lambda *_: client.publish(topic, "online", qos=1, retain=True)
client.on_publish = lambda *_: print("retained online", flush=True)
client.connect(host, int(port))
client.loop_forever()
