"""serve.py PORT GRACE: answers each call with its port. After SIGTERM, calls have GRACE seconds."""

import concurrent.futures
import signal
import sys

import grpc


def main(port, grace):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(
        "test.Web", {"Who": grpc.unary_unary_rpc_method_handler(lambda *_: port.encode())})])
    server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    signal.sigwait([signal.SIGTERM])
    server.stop(float(grace)).wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
