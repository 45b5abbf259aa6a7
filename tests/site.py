"""A small HTTP server in a thread: a service to watch, or a webhook that keeps what it is sent."""

import contextlib
import json
import ssl
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from tests.ports import free_port


class Server(ThreadingHTTPServer):
    """With the default backlog of 5, probes that come together wait seconds for their connections."""

    request_queue_size = 128


class Site:
    """Answers each request with ``status`` and keeps posted JSON with its time. ``failed_at``: when it first answered 500."""

    def __init__(self, scheme: str) -> None:
        self.port, self.scheme = free_port(), scheme
        self.status, self.headers = 200, {"X-State": "well"}
        self.asked = 0
        self.posts: list[tuple[float, dict[str, Any]]] = []
        self.posted = threading.Condition()
        self.failed_at: float | None = None

    def url(self, path: str = "/") -> str:
        """Of a page here."""
        return f"{self.scheme}://127.0.0.1:{self.port}{path}"

    def wait_for(self, count: int, seconds: float) -> list[dict[str, Any]]:
        """What was posted, once there are so many, or the time is over."""
        with self.posted:
            self.posted.wait_for(lambda: len(self.posts) >= count, seconds)
            return [body for _, body in self.posts]


@contextlib.contextmanager
def site(tls: ssl.SSLContext | None = None) -> Iterator[Site]:
    """One that serves until the block ends."""
    served = Site("https" if tls else "http")

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            served.asked += 1
            if served.status == 500 and served.failed_at is None:
                served.failed_at = time.monotonic()
            self._answer(b"hello")

        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            with served.posted:
                served.posts.append((time.monotonic(), body))
                served.posted.notify_all()
            self._answer(b"{}")

        def _answer(self, body: bytes) -> None:
            self.send_response(served.status)
            for name, value in {**served.headers, "Content-Length": str(len(body))}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            """Nothing: tests print what matters."""

    server = Server(("127.0.0.1", served.port), Handler)
    if tls:  # the handshake is the handler's: who speaks no TLS holds nobody up
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        server.handle_error = lambda *_: None  # type: ignore[method-assign]
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True)
    thread.start()
    try:
        yield served
    finally:
        server.shutdown()
        server.server_close()
