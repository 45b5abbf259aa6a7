"""Every kind of message in every channel, compared with the files in ``golden/``.

After changing the wording or a layout, rewrite the files and review their diff:

    FIVENINES_UPDATE_GOLDEN=1 .venv/bin/pytest tests/cfa/messages/test_golden.py
"""

import os
from pathlib import Path

import pytest

from tests.cfa.messages.channels import CHANNELS, WITH_DIGESTS
from tests.cfa.messages.scenarios import notifications

pytestmark = pytest.mark.slow

GOLDEN = Path(__file__).with_name("golden")
DIGEST_SIZE = 3


@pytest.mark.parametrize("name", CHANNELS)
def test_every_kind_of_message(name):
    cases = {kind: ([notification], context) for kind, (notification, context) in notifications().items()}
    if name in WITH_DIGESTS:
        by_incident = {sent.incident.id: (sent, context) for sent, context in reversed(notifications().values())}
        batch = list(by_incident.values())[-DIGEST_SIZE:]
        cases["digest"] = [sent for sent, _ in batch], batch[0][1]
    text = "\n".join(f"=== {kind}\n{CHANNELS[name](*case).rstrip()}\n" for kind, case in cases.items())
    if os.environ.get("FIVENINES_UPDATE_GOLDEN") == "1":
        (GOLDEN / name).write_text(text, encoding="utf-8")
    assert text == (GOLDEN / name).read_text(encoding="utf-8")
