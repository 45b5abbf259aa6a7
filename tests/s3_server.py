"""A real server of S3's protocol (moto), on a loopback address of its caller's own."""

import contextlib
import socket
import subprocess
import sys
import time
from collections.abc import Iterator

from tests.ports import free_port

# S3 checks the condition of a put and stores the object in one step. Among moto's threads, two puts could both win.
PROGRAM = """
import threading
from moto import server
from moto.s3.responses import S3Response

lock = threading.Lock()
put_object = S3Response.put_object

def put_one_at_a_time(response):
    with lock:
        return put_object(response)

S3Response.put_object = put_one_at_a_time
server.main()
"""


@contextlib.contextmanager
def s3_server(host: str) -> Iterator[str]:
    """Its URL, while it runs."""
    port = free_port(host)
    command = [sys.executable, "-c", PROGRAM, "-H", host, "-p", str(port)]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        give_up_at = time.monotonic() + 60
        while True:
            try:
                socket.create_connection((host, port), timeout=1).close()
                break
            except OSError:
                assert time.monotonic() < give_up_at, "the S3 server did not start"
                time.sleep(0.05)
        yield f"http://{host}:{port}"
    finally:
        process.terminate()
        process.wait(10)
