"""The files of each release give uptime for their past. The upgrade tests check the same once the engine has run."""

from pathlib import Path

import pytest

from tests.promises.past_uptime import DOWNTIME, assert_past_uptime
from tests.promises.services_stack import unpack


@pytest.mark.slow
@pytest.mark.parametrize("fixture", DOWNTIME)
def test_uptime_can_be_read_from_a_folder_before_its_upgrade(fixture: str, tmp_path: Path) -> None:
    facts = unpack(tmp_path, fixture)
    assert_past_uptime(tmp_path, fixture, facts.get("stopped_at") or facts["at"])
