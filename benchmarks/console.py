"""The console in front of a real alarm engine with 10,000 services, each in its own process: time until the whole HTML is there.

The services are in 100 groups. A release without groups cannot import this module, and so runs its own version.
"""

import contextlib
import json
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.request import urlopen

from benchmarks.figures import Result, digest
from benchmarks.many_services import FAILING
from tests.ports import free_port

ROOT = Path(__file__).parent.parent
SERVICES = 10_000
ROUNDS = 15
PAUSE_SECONDS = 0.6
"""Longer than the console and the alarm engine keep an answer."""
PAGES = {
    "first_screen": ("/", f"{FAILING} failing"),
    "search": ("/?q=099", "of 120"),
    "service": ("/services/service-00042", "Over time"),
}
"""Each path, and words that only the right answer has."""
LASTING_CONTENT = (
    r'<div class="banner [^>]*>',
    r"<h1[^>]*>[^<]+",
    r"<h2>[^<]+",
    r'<(?:article|tr) [^>]*id="service-[^>]*>',
    r'<a id="count-.*?</a>',
    r'<tbody id="group-[^>]*>',
    r"<bdi>.*?</bdi>",
)
"""The parts of a page that do not depend on the time: headings, states, the numbers of services, and their order."""


@contextlib.contextmanager
def running(folder: str, module: str, *arguments: str | Path) -> Iterator[None]:
    """A module of this tree, and not of the installed one, with its temporary files in ``folder``, until the block ends."""
    command = [sys.executable, "-m", module, *arguments]
    with subprocess.Popen(
        command, cwd=ROOT, env=os.environ | {"TMPDIR": folder}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        try:
            yield
        finally:
            process.terminate()


def read(port: int, path: str) -> str:
    """The body of one answer."""
    with urlopen(f"http://127.0.0.1:{port}{path}", timeout=60) as answer:
        return answer.read().decode()


def milliseconds(port: int, path: str, words: str) -> float:
    """Of one request; raises ValueError for a wrong answer."""
    time.sleep(PAUSE_SECONDS + random.random())  # at any moment of the engine's second
    began = time.perf_counter()
    page = read(port, path)
    if words not in page or "No alarm engine" in page:
        raise ValueError(f"{path} does not show '{words}'")
    return 1000 * (time.perf_counter() - began)


def lasting_content(page: str) -> list[list[str]]:
    """What a page should show in every run."""
    text = " ".join(page.split())  # releases differ in which spaces may break a line
    return [re.findall(pattern, text) for pattern in LASTING_CONTENT]


def run() -> Result:
    """Measures once the failing services have their incident."""
    engine, port, figures, answers = free_port(), free_port(), {}, {}
    with tempfile.TemporaryDirectory() as folder:
        config = Path(folder, "fivenines.yaml")
        config.write_text(json.dumps({"console": {"port": port, "cfa": f"http://127.0.0.1:{engine}"}}))
        with (
            running(folder, "benchmarks.many_services", f"--services={SERVICES}", f"--serve={engine}"),
            running(folder, "fivenines", "console", "run", "--config", config),
        ):
            for _ in range(200):
                with contextlib.suppress(OSError, ValueError):
                    milliseconds(port, *PAGES["first_screen"])
                    break
            for name, (path, words) in PAGES.items():
                times = [milliseconds(port, path, words) for _ in range(ROUNDS)]
                figures |= {f"{name}_median_ms": statistics.median(times), f"{name}_most_ms": max(times)}
                answers[name] = digest(lasting_content(read(port, path)))
    return Result(
        name="console",
        figures=figures,
        ratio=None,
        against="300 ms for the first screen, 200 ms for a search",
        answers=answers,
    )
