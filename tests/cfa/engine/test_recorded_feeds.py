"""Regression tests of the evaluator on feeds recorded from real stacks.

Beside each ``NAME.json.gz`` (feed entries as the collector gives them) stands ``NAME.txt``: what happened, a line of dashes, the recorded
trace. ``REWRITE_SCRIPTS=1 pytest`` records anew; read the diff.
"""

import gzip
import os
from pathlib import Path

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.codec import decode_feed

FEEDS = sorted((Path(__file__).parents[2] / "recordings" / "collector_feeds").glob("*.json.gz"))
LINE = "----"


def line_of(event: IncidentEvent, start: float) -> str:
    """One line of the trace; seconds count from the first entry."""
    i = event.incident
    scope = " ".join(f"{k}={v}" for k, v in i.scope.items())
    return f"{event.at - start:6.1f} {event.event} {i.severity} [{scope}] {'+'.join(i.operations)} {event.reason}"


@pytest.mark.slow
@pytest.mark.parametrize("path", FEEDS, ids=lambda path: path.name.removesuffix(".json.gz"))
def test_a_recorded_feed_gives_the_recorded_incidents(path: Path) -> None:
    """Their times must match, but their figures need not."""
    entries = decode_feed(gzip.decompress(path.read_bytes()))
    evaluator = Evaluator(CfaConfig())
    events = [event for entry in entries for event in evaluator.step(entry)]
    trace = [line_of(event, entries[0].received_at) for event in events if event.reason != "figures"]
    script = path.with_name(path.name.replace(".json.gz", ".txt"))
    about, _, expected = script.read_text(encoding="utf-8").partition(f"{LINE}\n")
    if os.environ.get("REWRITE_SCRIPTS"):
        script.write_text(f"{about}{LINE}\n" + "".join(f"{line}\n" for line in trace), encoding="utf-8")
        return
    assert trace == expected.splitlines()
