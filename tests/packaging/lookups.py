"""lookups.py NAME: ten lookups a second through the C library, with a line for each, until SIGTERM.

A slow lookup does not delay the next one.
"""

import os
import signal
import socket
import sys
import threading
import time


def look_up(name: str) -> None:
    begun = time.monotonic()
    try:
        outcome = str(socket.getaddrinfo(name, None)[0][4][0])
    except OSError as failure:
        outcome = f"at {time.strftime('%X')}: {failure}"
    os.write(1, f"{time.monotonic() - begun:.2f} {outcome}\n".encode())


if __name__ == "__main__":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    while not signal.sigtimedwait([signal.SIGTERM], 0.1):
        threading.Thread(target=look_up, args=sys.argv[1:]).start()
