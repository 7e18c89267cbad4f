"""A server of the gRPC library on loopback. It prints its port, and ends with its standard input.

usage: grpc_server.py health|empty [CERTIFICATE KEY]
"""

import concurrent.futures
import pathlib
import sys

import grpc

SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"


def health(request, context):
    """The request is empty, or the tag and the length of a name, and the name."""
    answer = {b"": SERVING, b"shop.Orders": SERVING, b"shop.Stock": NOT_SERVING}.get(request[2:])
    if answer is None:
        context.abort(grpc.StatusCode.NOT_FOUND, "unknown")
    return answer


def main(kind, *files):
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
    if kind == "health":
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(
            "grpc.health.v1.Health", {"Check": grpc.unary_unary_rpc_method_handler(health)})])
    if files:
        certificate, key = (pathlib.Path(file).read_bytes() for file in files)
        port = server.add_secure_port("127.0.0.1:0",
                                      grpc.ssl_server_credentials([(key, certificate)]))
    else:
        port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    print(port, flush=True)
    sys.stdin.read()
    server.stop(None).wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
