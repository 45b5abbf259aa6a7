"""A TCP relay that notes which key exchange a TLS client and server agree on (shell)."""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Iterator

GROUPS = {23: "P-256", 24: "P-384", 25: "P-521", 29: "X25519", 30: "X448", 4588: "X25519MLKEM768"}
_HANDSHAKE, _SERVER_HELLO, _KEY_SHARE = 22, 2, 51


def group_of(record: bytes) -> str | None:
    """Return the group in the ``key_share`` of a TLS 1.3 ServerHello (RFC 8446, 4.1.3), or None for other bytes."""
    if len(record) < 44 or (record[0], record[5]) != (_HANDSHAKE, _SERVER_HELLO):
        return None
    end = 5 + int.from_bytes(record[3:5])
    at = 44 + record[43] + 5  # after the session id, cipher suite, compression method and the extensions' length
    while at + 6 <= end:
        if int.from_bytes(record[at : at + 2]) == _KEY_SHARE:
            group = int.from_bytes(record[at + 4 : at + 6])
            return GROUPS.get(group, f"group {group}")
        at += 4 + int.from_bytes(record[at + 2 : at + 4])
    return None


@contextlib.contextmanager
def relay(port: int, groups: set[str]) -> Iterator[int]:
    """Yield a port that leads to ``port`` of this machine, and add each negotiated group to ``groups``."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
                peers = {self.request: server, server: self.request}
                while data := (source := select.select(list(peers), [], [])[0][0]).recv(65536):
                    if source is server and (group := group_of(data)):
                        groups.add(group)
                    peers[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()
