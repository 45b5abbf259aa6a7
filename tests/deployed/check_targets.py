"""A program that serves something on loopback for every kind of check, until its input ends.

It prints one line of JSON: the services that check them.
"""

import json
import socketserver
import ssl
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import boto3
import dns.message
import dns.rrset
import grpc
from grpc_health.v1 import health, health_pb2_grpc
from moto.server import ThreadedMotoServer

from tests.canary.kinds.connecting import issue
from tests.canary.kinds.servers import postgres_server, redis_server

REDIS_PORT = 6379
DYNAMODB_PORT = 8000


class _Page(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "6")
        self.end_headers()
        self.wfile.write(b"cart=7")


class _Names(socketserver.DatagramRequestHandler):
    def handle(self):
        response = dns.message.make_response(dns.message.from_wire(self.packet))
        response.answer.append(dns.rrset.from_text("shop.example.", 60, "IN", "A", "192.0.2.10"))
        self.wfile.write(response.to_wire())


def _serve(server: socketserver.BaseServer) -> str:
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"127.0.0.1:{server.server_address[1]}"


def _serve_https(folder: Path) -> str:
    issued = issue(folder, "shop")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(issued.file, issued.key_file)
    server = ThreadingHTTPServer(("127.0.0.1", 0), _Page)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    return _serve(server)


def _serve_dynamodb() -> str:
    ThreadedMotoServer("127.0.0.1", DYNAMODB_PORT, verbose=False).start()
    url = f"http://127.0.0.1:{DYNAMODB_PORT}"
    client = boto3.client("dynamodb", "us-east-1", endpoint_url=url, aws_access_key_id="a", aws_secret_access_key="b")
    client.create_table(
        TableName="canary",
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk")],
        BillingMode="PAY_PER_REQUEST",
    )
    return url


def main(folder: Path) -> None:
    web = _serve(ThreadingHTTPServer(("127.0.0.1", 0), _Page))
    names = _serve(socketserver.UDPServer(("127.0.0.1", 0), _Names))
    orders = grpc.server(ThreadPoolExecutor(2))
    health_pb2_grpc.add_HealthServicer_to_server(health.HealthServicer(), orders)
    grpc_port = orders.add_insecure_port("127.0.0.1:0")
    orders.start()
    first_step = {"get": f"http://{web}/", "keep": {"cart": {"pattern": r"cart=(\d+)"}}}

    with postgres_server() as postgres, redis_server(folder, REDIS_PORT):
        services = {
            "http": {"url": f"http://{web}/"},
            "journey": {"steps": [first_step, {"get": "/cart"}]},
            "tcp": {"url": f"tcp://{web}"},
            "tls": {"url": f"tls://{_serve_https(folder)}", "verify": False},
            "dns": {"url": "dns://shop.example", "server": names, "expect": ["192.0.2.10"]},
            "icmp": {"url": "icmp://127.0.0.1"},
            "grpc": {"url": f"grpc://127.0.0.1:{grpc_port}"},
            "postgres": {"url": f"postgres://monitor:${{DB_PASSWORD}}@127.0.0.1:{postgres.port}/shop"},
            "redis": {"url": f"redis://127.0.0.1:{REDIS_PORT}"},
            "dynamodb": {"dynamodb": _serve_dynamodb(), "signing_region": "us-east-1"},
        }
        print(json.dumps(services), flush=True)
        sys.stdin.read()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        main(Path(name))
