"""Remote write to real receivers loses nothing while they are down."""

from pathlib import Path

import pytest

from tests.collector.outage import outage
from tests.collector.receivers import real


@pytest.mark.proof(part="kills", ci=True)
@pytest.mark.peer("prometheus", "victoria-metrics")
@pytest.mark.parametrize("kind", ["prometheus", "victoria-metrics"])
async def test_a_receiver_that_was_killed_holds_every_sample_afterwards(kind: str, tmp_path: Path) -> None:
    """The outage is long enough for the wait between retries to reach its limit of one second, several times."""
    async with real(kind, tmp_path / "receiver") as receiver:
        assert await outage(receiver, tmp_path, before=2, away=10, after=2) > 60
