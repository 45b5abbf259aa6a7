"""The example of docs/guide/checks.md, run against nginx and a Flask login."""

import re
from pathlib import Path

import pytest

from tests.canary.kinds.check_runs import run
from tests.canary.shop import ENVIRONMENT, running_shop
from tests.canary.web.documented_checks import checks_of

PAGE = Path(__file__).resolve().parents[3] / "docs/guide/checks.md"


@pytest.mark.peer
async def test_every_check_of_the_example_passes(tmp_path, monkeypatch):
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    (example,) = re.findall(r"(?s)```yaml\ndefaults: .*?\n(.*?)```", PAGE.read_text(encoding="utf-8"))
    with running_shop(tmp_path) as shop:
        verdicts = [(await run(check, seconds=60))[2].verdict for check in checks_of(example, shop)]
    assert verdicts == [None] * 3
