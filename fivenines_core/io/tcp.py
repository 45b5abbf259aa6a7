"""Connect a socket without the event loop's few threads, which hanging lookups can use up (shell)."""

import asyncio
import errno
import os
import socket


async def connect_to_ip(loop: asyncio.AbstractEventLoop, sock: socket.socket, ip: str, port: int) -> None:
    """Connect like ``loop.sock_connect``, but without the thread in which uvloop resolves even IP addresses."""
    error = sock.connect_ex((ip, port))
    if error in (errno.EINPROGRESS, errno.EWOULDBLOCK):
        writable = asyncio.Event()
        loop.add_writer(sock, writable.set)
        try:
            await writable.wait()
        finally:
            loop.remove_writer(sock)
        error = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    if error:
        raise OSError(error, os.strerror(error))
