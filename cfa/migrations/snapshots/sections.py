"""Convert the single sections of a decoded snapshot that earlier releases filled in as they loaded it (pure).

Up to version 18, a section's keys tell its age better than the snapshot's version does.
"""

import msgspec
import numpy as np

from cfa.detectors.jobs.runs import JobRun
from cfa.detectors.jobs.state import JobState
from cfa.migrations.readers.incidents import Stored
from cfa.statistics.matrix import SECONDS
from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.ping import NO_ID

OLD_SLOTS = 64
"""The number of seconds in the dense array that the matrix had up to version 11."""


def upgrade_sections(state: Stored) -> None:
    """Convert the statistics, the rules, the jobs and the detectors for counts, in place."""
    upgrade_matrix(state["matrix"])
    windows = state["windows"]
    if "blocks" not in windows:  # each ring was in one piece up to version 11
        windows["blocks"] = [[ring] for ring in windows.pop("rings")]
    state["evidence"].setdefault("failing", [])
    state.setdefault("deployments", {})  # the versions that are seen next are then no deployments
    state["rules"]["durability"].setdefault("answered", {})
    latest_host = max(state["heard_at"], key=state["heard_at"].get, default=None)
    for name in ("refused", "expiring", "stale"):
        _upgrade_warnings(state["rules"][name], state["zones"].get(latest_host, ""))
    jobs = state["jobs"].get("jobs", {})
    for name, job in jobs.items():
        jobs[name] = upgrade_job(job)
    for counts in filter(None, (state.get("counters"), state.get("slow"))):
        # Versions 14 to 18 kept the incidents about parts that release 0.2.0 had opened apart from the others.
        inherited = counts.pop("inherited", {})
        counts["incidents"]["open"] += inherited.get("open", [])
        counts["incidents"]["closed"] += inherited.get("closed", [])
    if state.get("slow"):
        state["slow"] = {"spells": []} | state["slow"]


def upgrade_matrix(matrix: Stored) -> None:
    """Turn the dense array of the latest minute's probes into rows by second."""
    matrix.setdefault("heard", {})
    if "slots" not in matrix:
        return
    slots = unpack(matrix.pop("slots"))  # indexed by second, cell and column
    now = matrix["second"] or 0
    matrix["rows"] = []
    for second in range(now - SECONDS + 1, now + 1):
        counts = slots[second % OLD_SLOTS]
        if (cells := np.flatnonzero(counts.any(axis=1))).size:
            matrix["rows"].append((second, pack(np.column_stack([cells, counts[cells]]))))


def _upgrade_warnings(rule: Stored, location: str) -> None:
    """Up to version 11, a rule's warnings had no location. Give them one whose next result will renew or end them."""
    without_location = rule.get("said") or rule.get("refused") or {}  # "refused" up to version 7
    by_check = rule.get("by_location") or {check: {"": warning} for check, warning in without_location.items()}
    for by_location in by_check.values():
        if "" in by_location:
            by_location.setdefault(location, by_location.pop(""))
    rule["by_location"] = by_check
    rule.setdefault("answered", [])
    rule.setdefault("lapsed_of", [""] if rule.get("lapsed") else [])


def upgrade_job(stored: Stored) -> JobState:
    """Return a job's state. Snapshots up to version 12, and their releases' database rows, hold a single run."""
    state = msgspec.convert(stored, JobState)
    if "runs" not in stored:
        state.last_end_at = state.last_success_at
        state.is_reported = state.counted_from == state.last_success_at
        if started_at := stored.get("started_at"):
            state.runs.open[stored["run_id"] or NO_ID] = JobRun(started_at=started_at, output=stored["output"])
        elif output := stored.get("output"):
            state.runs.logged[NO_ID] = output
    return state
