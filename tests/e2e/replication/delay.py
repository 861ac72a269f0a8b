"""Carries packets between two network interfaces, and delays each of them.

    delay.py INTERFACE OTHER_INTERFACE MILLISECONDS

It ends when its stdin is closed.
"""

import select
import socket
import sys
import time
from collections import deque

ALL_PROTOCOLS = 3
LARGEST_PACKET = 1 << 17
# Constants of Linux that the module `socket` lacks.
SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING, SO_RCVBUFFORCE = 263, 15, 23, 33


def attach(interface):
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    # The sender leaves checksums and the division of large packets to the network card. With this option, a header before each packet
    # says what is left to do.
    link.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    link.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    link.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    link.bind((interface, ALL_PROTOCOLS))
    return link


def main():
    one, other = attach(sys.argv[1]), attach(sys.argv[2])
    delay = int(sys.argv[3]) / 1000
    waiting = deque()
    while True:
        rest = max(0, waiting[0][0] - time.monotonic()) if waiting else None
        readable = select.select([one, other, sys.stdin], [], [], rest)[0]
        if sys.stdin in readable:
            return
        for link in readable:
            waiting.append((time.monotonic() + delay, other if link is one else one, link.recv(LARGEST_PACKET)))
        while waiting and waiting[0][0] <= time.monotonic():
            _, link, packet = waiting.popleft()
            try:
                link.send(packet)
            except OSError:
                # Networks lose packets now and then.
                pass


main()
