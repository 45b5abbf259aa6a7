"""Customers, who count what they get, and scanners, whose requests must not count."""

import socket
import ssl
import time
from collections import Counter
from contextlib import suppress
from http.client import HTTPResponse, IncompleteRead

import pytest

from tests.canary.kinds.connecting import read_head
from tests.programs.logs.shop import CLOSE_FRAME, MASKED_CLOSE_FRAME, WEBSOCKET_KEY, reset

HOST = "shop.test"
MASKED_TEXT_FRAME = b"\x81\x80mask"
WEBSOCKET_SECONDS = 1.2
"""Long enough that a caller who leaves could be taken for one who gave up."""


class Customers:
    """Counts a whole 200 or an opened WebSocket as good, and anything else as failed."""

    def __init__(self, host: str = HOST) -> None:
        self.host = host
        self.tally = Counter[str]()

    def get(self, port: int, path: str, *, times: int, tls: bool = False) -> None:
        """Send requests, each over a connection of its own."""
        for _ in range(times):
            try:
                is_good = status_of(port, path, host=self.host, tls=tls) == 200
            except IncompleteRead, ConnectionResetError:
                is_good = False
            self.tally["good" if is_good else "failed"] += 1

    def use_websockets(self, port: int) -> None:
        """Hold four WebSockets open, and end each in another way."""
        with (
            self._open_websocket(port, "/closed/socket") as closed,
            self._open_websocket(port, "/left/socket") as left,
            self._open_websocket(port, "/reset-by-caller/socket") as reset_by_caller,
            self._open_websocket(port, "/reset-by-shop/socket") as reset_by_shop,
        ):
            time.sleep(WEBSOCKET_SECONDS)
            left.close()
            reset(reset_by_caller)
            closed.sendall(MASKED_CLOSE_FRAME)
            assert closed.recv(100) == CLOSE_FRAME
            reset_by_shop.sendall(MASKED_TEXT_FRAME)
            _wait_until_closed(reset_by_shop)

    def _open_websocket(self, port: int, path: str) -> socket.socket:
        connection = _connect(port)
        headers = ["Connection: Upgrade", "Upgrade: websocket"]
        headers += ["Sec-WebSocket-Version: 13", f"Sec-WebSocket-Key: {WEBSOCKET_KEY}"]
        connection.sendall(_request(path, self.host, *headers))
        assert read_head(connection).startswith(b"HTTP/1.1 101 ")
        self.tally["good"] += 1
        return connection


def scan(port: int, tls_port: int) -> None:
    """Send what any public address gets all day."""
    assert status_of(port, "/.env") == 404
    assert status_of(port, "/wp-login.php") == 404
    status_of(port, "/unknown-host", host="unknown.test")
    for each in (port, tls_port):
        _connect(each).close()
        _send(each, b'\x00\xff\x03 "garbage\\\r\n\r\n')
    _send(tls_port, _request("/plain-on-tls-port", HOST, "Connection: close"))
    _fail_handshake(port)
    _fail_handshake(tls_port)


def status_of(port: int, path: str, *, host: str = HOST, tls: bool = False) -> int:
    """Send a request, and read the whole response."""
    with _connect_with_tls(port) if tls else _connect(port) as connection:
        connection.sendall(_request(path, host, "Connection: close"))
        with HTTPResponse(connection) as response:
            response.begin()
            response.read()
            _wait_until_closed(connection)
            return response.status


def send_and_leave(port: int, path: str) -> None:
    """Send a request, and hang up without waiting for a response."""
    with _connect(port) as connection:
        connection.sendall(_request(path, HOST))


def _fail_handshake(port: int) -> None:
    trusting_nobody = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    with _connect(port) as connection, pytest.raises((ssl.SSLError, ConnectionResetError)):
        trusting_nobody.wrap_socket(connection, server_hostname=HOST)


def _send(port: int, data: bytes) -> None:
    with _connect(port) as connection:
        connection.sendall(data)
        _wait_until_closed(connection)


def _request(path: str, host: str, *headers: str) -> bytes:
    return "\r\n".join([f"GET {path} HTTP/1.1", f"Host: {host}", *headers, "", ""]).encode()


def _connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), timeout=60)


def _connect_with_tls(port: int) -> socket.socket:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context.wrap_socket(_connect(port), server_hostname=HOST)


def _wait_until_closed(connection: socket.socket) -> None:
    with suppress(ConnectionResetError):
        while connection.recv(4096):
            pass
