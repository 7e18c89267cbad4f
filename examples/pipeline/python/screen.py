"""The terminal of `run`: a log, and below it lines that are drawn again. Pipes get only the log."""

import contextlib
import os
import shutil
import sys
import termios
import time
import tty

KEYS = "add: z k s i   kill the oldest: Z K S I   stop it: - and z k s i   end: q"
SUMMARY_SECONDS = 10


class Screen(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self._begun = self._summary_at = time.monotonic()
        # A job in the background must not touch the terminal.
        self.has_keys = False
        with contextlib.suppress(OSError):
            self.has_keys = os.tcgetpgrp(0) == os.tcgetpgrp(1) == os.getpgrp()
        self._erase = "\x1b[J" if self.has_keys else ""
        if self.has_keys:
            # The terminal may be closed by then.
            self.enter_context(contextlib.suppress(termios.error))
            self.callback(termios.tcsetattr, 0, termios.TCSAFLUSH, termios.tcgetattr(0))
            tty.setcbreak(0)

    def log(self, text: str) -> None:
        for line in text.splitlines():
            printable = "".join(letter if letter.isprintable() else "?" for letter in line)
            print(f"{self._erase}{time.monotonic() - self._begun:6.1f} s  {printable}")

    def summarise(self, machines: str, lines: str) -> None:
        if self.has_keys:
            width = shutil.get_terminal_size().columns - 1
            rows = [f"\n{row[:width]}" for row in (machines, lines, KEYS)]
            sys.stdout.write(f"{self._erase}{''.join(rows)}\r\x1b[{len(rows)}A")
        elif time.monotonic() > self._summary_at + SUMMARY_SECONDS:
            self._summary_at = time.monotonic()
            self.log(lines)
