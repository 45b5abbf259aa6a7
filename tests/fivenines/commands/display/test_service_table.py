"""The table of ``fivenines status`` leads with time, and fits 80 columns."""

import pytest

from fivenines.commands.display.service_table import service_lines
from fivenines_core.wire.api_services import JobStatus, Service

AT = 1_700_000_000.0
PROBES = {"name": "shop", "state": "ok", "objective": 0.999, "availability": 0.5, "full_budget_remaining": 0.25}
TIME = {"has_uptime": True, "uptime": 0.9996, "downtime_seconds": 1030.0, "downtime_allowed_seconds": 2592.0}
JOB = JobStatus(state="ok", schedule="daily", grace_seconds=60, next_due_at=AT + 7200, runs_on_time=6, runs=7)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        (TIME, "ok 99.9600 % 99.9 % 17 min 10 s 26 min 2 s"),
        (TIME | {"uptime_estimated": True}, "~99.9600 %"),
        (TIME | {"recovered_at": AT - 180}, "shop recovered"),
        (TIME | {"name": "x" * 90, "state": "maintenance", "since": AT - 900, "downtime_seconds": 3210}, "18 s over"),
        ({"has_uptime": True}, "ok – 99.9 % – –"),
        ({}, "ok 50.00 % 99.9 % 25 %"),
        ({"job": JOB, "job_only": True}, "6 of 7 on time"),
    ],
)
def test_a_line_has_the_figures_of_its_kind_of_service(fields: dict, expected: str) -> None:
    lines = [text for text, _ in service_lines([Service(**PROBES | fields)], AT, 80, "UTC")]
    assert expected in " ".join(lines[1].split())
    assert max(map(len, lines)) <= 80
    assert ("estimated" in lines[-1]) == ("uptime_estimated" in fields)


def _old_and_new(new_name: str) -> list[str]:
    old = Service(**PROBES | TIME | {"watched_seconds": 30 * 86_400})
    new = Service(**PROBES | TIME | {"name": new_name, "watched_seconds": 119, "downtime_seconds": 18})
    lines = [text for text, _ in service_lines([old, new], AT, 80, "UTC")]
    assert max(map(len, lines)) <= 80
    return lines


def test_figures_of_different_periods_each_have_their_own() -> None:
    heading, old, new, caption = _old_and_new("blog")
    assert heading.endswith(" measured")
    assert old.endswith(" 30 d")
    assert new.endswith(" 1 min 59 s")
    assert caption == "Results in the time measured; a budget covers 30 days."


def test_long_names_displace_the_periods_without_a_wrong_caption() -> None:
    heading, _, _, caption = _old_and_new("x" * 90)
    assert heading.endswith(" budget")
    assert caption.startswith("Results in the time measured;")
