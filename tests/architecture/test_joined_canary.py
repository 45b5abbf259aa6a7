"""A joined canary with plain checks loads none of the large libraries that only some checks or the centre need."""

import asyncio
import sys

import pytest

from tests.canary.joining.support import assign, counts, token_of
from tests.canary.world import collector_server
from tests.collector.gateway.centre import Centre, until
from tests.processes import end_async
from tests.site import site

PROGRAM = """
import atexit, pathlib, sys
from fivenines.__main__ import main

atexit.register(lambda: pathlib.Path("modules").write_text(" ".join(sys.modules)))
main()
"""


@pytest.mark.slow
async def test_a_joined_canary_with_plain_checks_imports_no_library_that_they_do_not_need(tmp_path):
    async with collector_server() as collector:
        centre = Centre(tmp_path / "centre", collector.url)
        token = token_of(centre, centre.add("far"))
        with site() as shop:
            assign(centre, {"shop": {"url": shop.url(), "every": "1s", "within": "30s"}})
            async with centre.running():
                command = ("-c", PROGRAM, "join", centre.url, "--token", token.text)
                canary = await asyncio.create_subprocess_exec(sys.executable, *command, cwd=tmp_path)
                try:
                    await until(lambda: counts(collector, level=None))
                finally:
                    await end_async(canary)
    imported = set((tmp_path / "modules").read_text().split())
    assert "canary.web.exchange" in imported
    assert not {"regex", "charset_normalizer", "google.protobuf", "opentelemetry"} & imported
