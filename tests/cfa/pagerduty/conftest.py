"""The fixture for tests of acknowledgements in PagerDuty."""

import pytest

from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from tests.cfa.pagerduty.account import AskingSite


@pytest.fixture
async def site(tmp_path, monkeypatch):
    """A site with an account. A request has a minute of real time, as the machine may be busy."""
    monkeypatch.setattr("cfa.pagerduty.client.QUESTION_SECONDS", 60.0)
    site = AskingSite(tmp_path)
    async with site.stack:
        await site.open_account()
        yield site
    INTERNAL_PROBLEMS.reset()
    assert site.faults == []
