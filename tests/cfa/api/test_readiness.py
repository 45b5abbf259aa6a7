"""The alarm engine waits for every check's first result before it is ready, unless one can never come."""

import pytest
from msgspec import structs

from fivenines_core.wire.canary_report import CanaryReport, UnusableCheck
from tests.cfa.delivery.site import Site

MISSING_FILE = UnusableCheck(check="blog", reason="cannot_prepare", detail="no such file")


@pytest.mark.parametrize(("unusable", "is_ready"), [((), False), ((MISSING_FILE,), True)])
async def test_a_check_that_cannot_run_is_not_waited_for(tmp_path, unusable, is_ready):
    site = Site(tmp_path)
    async with site.stack:
        await site.start({"shop": {}}, {}, matrix_cells=2)
        report = CanaryReport(version="1", digest="", checks=1, unusable_count=len(unusable), unusable=unusable)
        last = site.feed.entries[-1]
        health = structs.replace(last.health[0], report=report)
        site.feed.entries.append(structs.replace(last, cursor=last.cursor + 1, readings=(), health=(health,)))
        await site.run(1)
        assert (await site.get("/ready")).get("ready", False) is is_ready
