"""Delays a host's IP packets and limits their rate in each direction, because not every kernel has netem.

The router sends the packets to a TUN device, and forwards what this program writes back. None is dropped.
Arguments: the device, the host's address, bytes per second, and the round trip in milliseconds.
"""
import collections
import fcntl
import os
import select
import socket
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000

device, address = sys.argv[1].encode(), socket.inet_aton(sys.argv[2])
bytes_per_second, delay_seconds = float(sys.argv[3]), float(sys.argv[4]) / 2000
tun = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", device, IFF_TUN | IFF_NO_PI))
print("ready", flush=True)

# Both are indexed by whether the host is the sender.
queues = [collections.deque(), collections.deque()]
busy_until = [0.0, 0.0]
while True:
    due = [queue[0][0] for queue in queues if queue]
    if select.select([tun], [], [], max(0, min(due) - time.monotonic()) if due else None)[0]:
        packet = os.read(tun, 65536)
        is_upload = packet[12:16] == address
        busy_until[is_upload] = max(busy_until[is_upload], time.monotonic()) + len(packet) / bytes_per_second
        queues[is_upload].append((busy_until[is_upload] + delay_seconds, packet))
    for queue in queues:
        while queue and queue[0][0] <= time.monotonic():
            os.write(tun, queue.popleft()[1])
