"""ingest.py ADDRESS PORT BROKERS: HTTP in front of Kafka.

POST /lines   each line becomes a message. 200: Kafka has them all. 503: it may have some.
GET /counts   how often each line was counted: "COUNT LINE", sorted by line.
"""

import http.server
import logging
import signal
import sys
import threading
import time

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.errors import KafkaError, KafkaTimeoutError

from partitions import PARTITIONS

BODY_BYTES_MAX = 65536
# Longer than the pause after the death of a broker, and shorter than the grace of a restart.
PATIENCE_SECONDS = 12


class Topics:
    def __init__(self, brokers: list[str]) -> None:
        common = {"bootstrap_servers": brokers, "metadata_max_age_ms": 5000,
                  "reconnect_backoff_max_ms": 1000}
        # With idempotence, a broker recognises a message that is sent again after a lost answer.
        self._producer = KafkaProducer(**common, acks="all", enable_idempotence=True,
                                       max_block_ms=5000)
        self._consumer = KafkaConsumer(**common, auto_offset_reset="earliest",
                                       enable_auto_commit=False)
        self._results = [TopicPartition("counts", number) for number in range(PARTITIONS)]
        self._consumer.assign(self._results)
        self._counts: dict[bytes, int] = {}
        self._reading = threading.Lock()

    def write(self, lines: list[bytes]) -> None:
        end = time.monotonic() + PATIENCE_SECONDS
        # The line is the key, so equal lines go to the same partition and the same task.
        for sent in [self._producer.send("lines", key=line, value=b"") for line in lines]:
            sent.get(timeout=max(end - time.monotonic(), 0.01))

    def counts(self) -> list[tuple[bytes, int]]:
        end = time.monotonic() + PATIENCE_SECONDS / 2
        with self._reading:
            try:
                ends = self._consumer.end_offsets(self._results, 3000)
            except KeyError as missing:  # kafka-python raises this while brokers start or stop.
                raise KafkaTimeoutError(f"no broker has named the end of {missing}") from None
            for partition, last in ends.items():
                while (self._consumer.position(partition, 1000) or 0) < last:
                    if time.monotonic() > end:
                        raise KafkaTimeoutError("not all counts are read yet")
                    self._read()
            return sorted(self._counts.items())

    def _read(self) -> None:
        for results in self._consumer.poll(timeout_ms=200).values():
            for result in results:
                # A job that has not noticed its replacement yet can repeat an older result.
                count = int(result.value.split()[0])
                self._counts[result.key] = max(count, self._counts.get(result.key, 0))


class Requests(http.server.BaseHTTPRequestHandler):
    topics: Topics
    timeout = PATIENCE_SECONDS

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if self.path != "/lines":
            return self.answer(404, "no such path: post to /lines")
        if not length.isdecimal():
            return self.answer(411, "the length is missing: send a Content-Length")
        if len(length) > 9 or int(length) > BODY_BYTES_MAX:
            return self.answer(413, f"too long: send at most {BODY_BYTES_MAX} bytes at once")
        body = self.rfile.read(int(length))
        if len(body) < int(length):
            return self.answer(400, "the body is incomplete: send it again")
        try:
            lines = [line for line in body.decode("utf-8-sig").encode().splitlines() if line]
            self.topics.write(lines)
        except UnicodeError:
            return self.answer(400, "this is not UTF-8: convert it")
        except KafkaError as error:
            return self.answer(503, f"Kafka has not confirmed the lines; it may have them: {error}")
        self.answer(200, f"accepted {len(lines)}")

    def do_GET(self) -> None:
        if self.path == "/health":
            return self.answer(200, "ok")
        if self.path != "/counts":
            return self.answer(404, "no such path: get /counts")
        try:
            self.answer(200, *(f"{count} {line.decode()}" for line, count in self.topics.counts()))
        except KafkaError as error:
            self.answer(503, f"Kafka does not answer; try again: {error}")

    def answer(self, status: int, *lines: str) -> None:
        body = "".join(f"{line}\n" for line in lines).encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        if code != 200:
            super().log_request(code, size)


def main(address: str, port: str, brokers: str) -> None:
    logging.basicConfig(level=logging.WARNING, format="%(asctime)s %(name)s %(message)s")
    Requests.topics = Topics(brokers.split(","))
    with http.server.ThreadingHTTPServer((address, int(port)), Requests) as server:
        server.daemon_threads = False  # Requests that have begun get their answer.
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
