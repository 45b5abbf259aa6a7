"""The promises hold for a dead host, a growing overload, locked-out tenants and a caller over its quota."""

import json
from collections.abc import Iterator
from dataclasses import replace

import pytest

from tests.worlds.ci_seeds import CI_ORDINARY_SEEDS
from tests.worlds.ordinary.generate import PLOTS
from tests.worlds.playing.play import play
from tests.worlds.record import Record, Request
from tests.worlds.search import ORDINARY
from tests.worlds.stories import tell
from tests.worlds.writers.checking import assert_promises_hold


def _is_in_chat(request: Request, heading: str) -> bool:
    if request.destination != "red-chat":
        return False
    return json.loads(request.body)["commonAnnotations"]["description"].startswith(heading)


def _sent_again(request: Request) -> Request:
    """Return the same text as a new message, which no crash explains."""
    body = json.loads(request.body) | {"notice": "another"}
    return request._replace(at=request.at + 1, body=json.dumps(body).encode())


def _damaged(record: Record) -> Iterator[tuple[str, Record]]:
    """Yield the record without the chat's pages, without its all-clears, and with each page twice."""
    for heading in ("PAGE", "RESOLVED"):
        kept = [each for each in record.requests if not _is_in_chat(each, heading)]
        yield f"no {heading}", replace(record, requests=kept)
    for page in record.requests:
        if _is_in_chat(page, "PAGE"):
            yield f"the page at {page.at:.0f} s twice", replace(record, requests=[*record.requests, _sent_again(page)])


@pytest.mark.proof(part="worlds", ci=True)
@pytest.mark.parametrize("seed", CI_ORDINARY_SEEDS)
def test_a_chosen_world_of_ordinary_life_keeps_the_promises_and_damage_is_noticed(seed):
    record = play(ORDINARY.generate(seed))
    violations = ORDINARY.judge(record)
    assert not violations, tell(record, violations)
    assert [name for name, damaged in _damaged(record) if not ORDINARY.judge(damaged)] == []


@pytest.mark.proof(part="worlds")
def test_six_rounds_of_worlds_of_ordinary_life_keep_the_promises():
    assert_promises_hold(range(6 * len(PLOTS)), ORDINARY)
