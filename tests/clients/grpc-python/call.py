"""Calls the target in its argument 50 times a second. Prints a line for each call that ends: its
number, its start in milliseconds since 1970, and the answer or "!" and the error.

The programs for Go, Java and Node do the same.
"""

import functools
import itertools
import sys
import time

import grpc


def report(number, start_ms, call):
    answer = f"!{call.code().name} {call.details()!r}" if call.exception() else call.result()
    sys.stdout.write(f"{number} {start_ms} {answer}\n")
    sys.stdout.flush()


def main(target):
    who = grpc.insecure_channel(target).unary_unary("/test.Web/Who",
                                                    response_deserializer=bytes.decode)
    for number in itertools.count():
        done = functools.partial(report, number, time.time_ns() // 1_000_000)
        who.future(b"", timeout=60).add_done_callback(done)
        time.sleep(0.02 - time.monotonic() % 0.02)


if __name__ == "__main__":
    main(*sys.argv[1:])
