"""Every time and every name of a service in a snapshot is marked by its type, so that none is left behind."""

import gzip
import re
import zlib
from typing import Annotated, get_args, get_origin

import msgspec
import numpy as np
import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.engine.snapshots import stored_types
from cfa.statistics.packing import unpack
from cfa.statistics.set_back import shift_timestamps
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.incident import IncidentEvidence
from fivenines_core.wire.marked_values import stored_fields
from tests.cfa.detectors.checks.story import Story
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old

LOOKS_LIKE_TIME = re.compile(r"(^|_)(at|since|until|from)$")
LOOKS_LIKE_NAME = {"service", "services", "table", "tables", "cause", "related", "scope"}
UNMARKED = {("AlertCounts", "successes_since")}
"""This is a number of probes."""


def records_in(data_type, found):
    """Collect the record types that a stored type is made of."""
    if get_origin(data_type) is Annotated or data_type in found:
        return
    parts = get_args(data_type)
    if isinstance(data_type, type) and stored_fields(data_type):
        found.add(data_type)
        parts = stored_fields(data_type).values()
    for part in parts:
        records_in(part, found)


def is_marked(data_type):
    return get_origin(data_type) is Annotated or any(is_marked(part) for part in get_args(data_type))


def test_each_field_that_is_named_like_a_time_or_a_service_has_a_mark():
    evaluator = Evaluator(
        Story({"shop": {"slow": "1s"}}, cfa={"objectives": {"slow": {"orders": {"limit_ms": 20}}}}).config.cfa
    )
    evaluator.require_store_probes()
    evaluator.require_counters()
    evaluator.require_traffic()
    assert len(evaluator.detectors) == 8
    records = set()
    for stored_type in stored_types(evaluator).values():
        records_in(stored_type, records)
    unmarked = {
        (record.__name__, name)
        for record in records
        for name, field_type in stored_fields(record).items()
        if (LOOKS_LIKE_TIME.search(name) or name in LOOKS_LIKE_NAME) and not is_marked(field_type)
    }
    assert unmarked == UNMARKED


def times_in(value, now, path=""):
    """Yield the path and the value of every number that lies within two months of ``now``."""
    if isinstance(value, float) and abs(value - now) < 60 * 86400:
        yield path, value
    elif isinstance(value, dict) and "bytes" in value:
        array = unpack(value)
        yield from times_in(array.ravel().tolist() if array.dtype == np.float64 else [], now, path)
    elif isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from times_in(item, now, f"{path}/{key}")


def after_a_recorded_feed():
    feed = SNAPSHOTS.parent / "collector_feeds" / "leader_crash.json.gz"
    evaluator = Evaluator(CfaConfig())
    for entry in decode_feed(gzip.decompress(feed.read_bytes())):
        evaluator.step(entry)
    return evaluator


def after_outages_of_checks():
    story = Story({"blog": {}, "db": {}, "shop": {"needs": ["db"]}}, locations=("az1", "az2", "az3"))
    story.run(20, lambda probe: probe.service == "db")
    story.act("acknowledge", story.evaluator.incidents()[0].id)
    story.run(30)
    story.maintain("blog", 600)
    story.run(40, lambda probe: probe.service != "blog" or probe.location == "az1" or probe.second % 3 == 0)
    return story.evaluator


def from_an_older_snapshot(name):
    return lambda: restore_old(CfaConfig(), zlib.decompress((SNAPSHOTS / name).read_bytes()))


@pytest.mark.slow
@pytest.mark.parametrize(
    "build",
    [
        after_a_recorded_feed,
        after_outages_of_checks,
        *map(from_an_older_snapshot, ["customers_and_archive.7", "servers.7", "maintenance.8", "three_kinds.12"]),
    ],
)
def test_setting_the_clock_back_moves_every_time_in_a_real_state(build):
    evaluator = build()
    state = msgspec.msgpack.decode(evaluator.snapshot())
    state["jobs"]["jobs"] = {}  # the times of jobs follow the calendar
    before = dict(times_in(state, evaluator.at))
    for name, stored_type in stored_types(evaluator).items():
        state[name] = shift_timestamps(state[name], stored_type, 3600)
    assert before
    assert dict(times_in(state, evaluator.at)) == {path: at - 3600 for path, at in before.items()}


def test_a_figure_that_happens_to_be_as_large_as_a_time_stays():
    evidence = {"would_happen_once_in_years": 1.8e9}
    assert shift_timestamps(evidence, IncidentEvidence, 3600) == evidence
