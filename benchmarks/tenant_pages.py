"""Serve the metrics pages of services that count their requests by tenant and status code.

Every tenant has new successes on every page. One tenant in ten has a new 404, and each page has one new 500. Besides,
0.1 % of every tenant's requests fail, or the share that ``BENCH_ERRORS`` gives. With ``BENCH_REFUSALS=0.03``, the 404s
are 3 % of every tenant's requests instead. With ``BENCH_HISTOGRAMS=1``, the successes have durations, and one in 200 is slow.

Pages are compressed on request, as Prometheus' client libraries do.
"""

import contextlib
import gzip
import os
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import numpy as np

from benchmarks.figures import ERROR_SHARE

COUNTER = "api_requests_total"
CODES = (200, 404, 500)
SUCCESSES_PER_PAGE = 20_000
REFUSED_SHARE = float(os.environ.get("BENCH_REFUSALS", "0"))
HISTOGRAM = "api_request_seconds"
HAS_HISTOGRAMS = os.environ.get("BENCH_HISTOGRAMS") == "1"


class Replica:
    """The counters of one process. They grow with each page, until ``is_idle`` is set."""

    def __init__(self, tenants: int, seed: int) -> None:
        self.pages = 0
        self.is_idle = False
        self._random = np.random.default_rng(seed)
        self._counts = self._random.integers(10_000, 1_000_000, (tenants, len(CODES)))
        self._at_first_page = 0
        lines = [f"process_start_time_seconds {time.time() - 86_400:.2f}", f"# TYPE {COUNTER} counter"]
        for tenant in range(tenants):
            lines += [f'{COUNTER}{{code="{code}",tenant="tenant-{tenant}"}} %d.0' for code in CODES]
        for tenant in range(tenants if HAS_HISTOGRAMS else 0):
            labels = f'code="200",tenant="tenant-{tenant}"'
            lines += [f'{HISTOGRAM}_bucket{{{labels},le="{bound}"}} %d.0' for bound in ("0.1", "0.5", "1.0", "+Inf")]
        self._template = "\n".join(lines) + "\n"

    @property
    def requests(self) -> int:
        """The requests since the first page, which is what an exact count has."""
        return int(self._counts.sum()) - self._at_first_page

    def next_page(self) -> bytes:
        """Count further requests, and return the page."""
        tenants = len(self._counts)
        if not self.is_idle:
            self._counts[:, 0] += 1 + self._random.poisson(SUCCESSES_PER_PAGE / tenants, tenants)
            if REFUSED_SHARE:
                successes = 1 + SUCCESSES_PER_PAGE / tenants
                self._counts[:, 1] += self._random.poisson(successes * REFUSED_SHARE / (1 - REFUSED_SHARE), tenants)
            else:
                self._counts[:, 1] += self._random.random(tenants) < 0.1
            self._counts[self._random.integers(tenants), 2] += 1
            self._counts[:, 2] += self._random.poisson(ERROR_SHARE * SUCCESSES_PER_PAGE / tenants, tenants)
        if not self.pages:
            self._at_first_page = int(self._counts.sum())
        self.pages += 1
        values = self._counts.ravel().tolist()
        if HAS_HISTOGRAMS:
            successes = self._counts[:, 0]
            fast = successes - successes // 200
            values += np.column_stack([fast, fast, successes, successes]).ravel().tolist()
        return (self._template % tuple(values)).encode()


@contextlib.contextmanager
def serving(replica: Replica) -> Iterator[str]:
    """Serve a replica's page for as long as the block lasts, and yield its host and port."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        wbufsize = 1 << 20

        def handle(self) -> None:
            with contextlib.suppress(ConnectionError):  # the scraper is stopped at any moment
                super().handle()

        def do_GET(self) -> None:
            page = replica.next_page()
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            if "gzip" in self.headers.get("Accept-Encoding", ""):
                page = gzip.compress(page, 1)
                self.send_header("Content-Encoding", "gzip")
            self.send_header("Content-Length", str(len(page)))
            self.end_headers()
            self.wfile.write(page)

        def log_message(self, *_: object) -> None:
            """Keep quiet."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
