"""A *plant* is an outage of twenty minutes that is added to a trace, whichever alerts are open at that time."""

from itertools import cycle
from typing import NamedTuple

import numpy as np

from benchmarks.traffic_noise.traces import DAY, Rows, Trace

DEFAULT_SEED = 1
PLANT_SECONDS = 20 * 60
FIRST_AT = 110 * 60
SITE_GAP_SECONDS = 185 * 60
MODEL_GAP_SECONDS = 75 * 60
PLANTED_SECONDS = 3 * DAY
MIN_SAMPLES = 10
"""An outage that hits fewer samples than this is only a few blips."""


class Kind(NamedTuple):
    """A kind of plant. It is left out at a time when its subject has fewer good requests than ``min_requests``."""

    name: str
    min_requests: int


ALL = Kind("all requests", 20)
SOME = Kind("5 % of requests", 400)
LARGE = Kind("large part", 20)
SMALL = Kind("small part", 120)
TINY = Kind("tiny part", 20)
KINDS = (ALL, SOME, LARGE, SMALL, TINY)
SHARE_OF_SERVICE = {ALL: 1.0, SOME: 0.05}


class Plant(NamedTuple):
    """``failed`` is the number of requests that it made fail. A plant in the whole service has no ``part``."""

    kind: Kind
    since: int
    failed: int
    part: int | None = None


def plant_outages(trace: Trace, seed: int) -> tuple[Trace, list[Plant]]:
    """Return a trace's first three days with each kind of plant in turn, and those plants."""
    random = np.random.default_rng(seed)
    planted = trace.head(PLANTED_SECONDS)
    gap_seconds = MODEL_GAP_SECONDS if trace.kind == "model" else SITE_GAP_SECONDS
    first_at = FIRST_AT
    # The default keeps to fixed times, so that its figures can be compared with earlier measurements.
    if seed != DEFAULT_SEED:
        first_at += 60 * int(random.integers(gap_seconds // 60))

    plants = []
    for since, kind in zip(range(first_at, planted.seconds - PLANT_SECONDS, gap_seconds), cycle(KINDS)):
        rows = planted.between(since, since + PLANT_SECONDS)
        good = rows["requests"] - rows["failed"]
        if kind in SHARE_OF_SERVICE:
            if not _has_enough_traffic(rows, kind):
                continue
            part = None
            added = random.binomial(good, SHARE_OF_SERVICE[kind])
        else:
            part = _choose_part(rows, kind)
            if part is None:
                continue
            added = np.where(rows["part"] == part, good, 0)
        rows["failed"] += added
        plants.append(Plant(kind, since, int(added.sum()), part))
    return planted, plants


def _has_enough_traffic(rows: Rows, kind: Kind) -> bool:
    good = rows["requests"] - rows["failed"]
    return good.sum() >= kind.min_requests and len(np.unique(rows["sample"][good > 0])) >= MIN_SAMPLES


def _choose_part(rows: Rows, kind: Kind) -> int | None:
    """Return the largest or the smallest part that works and has enough traffic, if there is one."""
    good = np.bincount(rows["part"], rows["requests"] - rows["failed"])
    failed = np.bincount(rows["part"], rows["failed"])
    working = [int(part) for part in np.flatnonzero(failed < good / 10)]
    candidates = [part for part in working if _has_enough_traffic(rows[rows["part"] == part], kind)]
    if kind is LARGE:
        return max(candidates, key=lambda part: good[part], default=None)
    smaller = [part for part in candidates if good[part] < good.max()]
    return min(smaller, key=lambda part: good[part], default=None)
