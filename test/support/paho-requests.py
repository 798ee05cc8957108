"""Answers requests on `python`, and sends one request to `library`. Usage: paho-requests.py PORT"""
import sys

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties


def on_subscribe(client, *_):
    properties = Properties(PacketTypes.PUBLISH)
    properties.ResponseTopic = "replies/python"
    properties.CorrelationData = b"\x00\xff"
    client.publish("library", "ping", qos=1, properties=properties)


def on_message(client, _userdata, message):
    if message.topic == "replies/python":
        print("reply", message.payload.decode(), message.properties.CorrelationData.hex())
        return
    properties = Properties(PacketTypes.PUBLISH)
    properties.CorrelationData = message.properties.CorrelationData
    properties.UserProperty = message.properties.UserProperty
    client.publish(message.properties.ResponseTopic, message.payload.upper(), qos=1, properties=properties)


version = [mqtt.CallbackAPIVersion.VERSION2] if hasattr(mqtt, "CallbackAPIVersion") else []
client = mqtt.Client(*version, protocol=mqtt.MQTTv5)
client.on_connect = lambda client, *_: client.subscribe([("python", 1), ("replies/python", 1)])
client.on_subscribe = on_subscribe
client.on_message = on_message
client.connect("127.0.0.1", int(sys.argv[1]))
client.loop_forever()
