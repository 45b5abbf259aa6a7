"""State and figures of every service at one moment, in arrays, worst first (pure)."""

import fnmatch
from collections.abc import Collection, Iterable, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.api.services.catalogue import Catalogue
from cfa.config.policy import BLIND_SECONDS, WINDOWS
from cfa.detectors.counters.fleet import Fleet
from cfa.detectors.counters.roster import VANTAGES
from cfa.engine.evaluator import Judgement
from cfa.incidents.incident import SEVERITY_ORDER, Incident
from cfa.statistics.objective import availability, budget_remaining, burn_rate
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.wire.observation import Vantage

STATES = ("ok", "maintenance", "unknown", "degraded", "failing")
OK, MAINTENANCE, UNKNOWN, DEGRADED, FAILING = range(len(STATES))
SHOWN = {name: w for w, (name, _) in enumerate(WINDOWS) if name in ("5m", "1h", "1d", "30d")}
SECONDS = [seconds for _, seconds in WINDOWS]
NOW_SECONDS = 20
"""A service whose probes all failed for so long is not ok, even before that makes an incident."""
USUAL_CADENCE_SECONDS = 20.0
"""Assumed for a service that the configuration does not name."""
_BRIEF = ("id", "severity", "category", "summary", "first_failure_at", "acknowledged_by", "muted_by")


class Board:
    """A copy: it stays valid while the judgement goes on. ``counts[window, service]`` is good and bad."""

    def __init__(self, judge: Judgement, catalogue: Catalogue, incidents: Iterable[Incident], at: float) -> None:
        self.at, self._config, self._store = at, judge.config, catalogue.store
        judge.intake.windows.advance(at)
        catalogue.learn(judge.intake, judge.counters.fleet.roster)
        self._incidents = _by_service(judge, catalogue, incidents)
        self.names = list(catalogue.numbers)
        self._allowed = np.array([judge.intake.objective.allowed(name) for name in self.names])
        probed = _probed(judge.intake.windows.sums, catalogue)
        self._is_probed = probed[-1].any(axis=1)
        self.counts = np.where(self._is_probed[:, None], probed, _counted(judge.counters.fleet, catalogue))
        self.state, self._since = self._by_data(judge, catalogue)
        is_listed = self._listed(catalogue.numbers)
        self._mark_maintenance(judge, catalogue.numbers)
        for number in self._incidents:
            self._mark_incidents(number)
            is_listed[number] |= bool(self._open(number))
        used = self.counts[-1, :, BAD] / np.maximum(self._allowed * self.counts[-1].sum(axis=1), 1e-12)
        order = np.lexsort((np.array(self.names, str), -used, -self.state))
        self.order: list[int] = order[is_listed[order]].tolist()

    def _by_data(self, judge: Judgement, catalogue: Catalogue) -> tuple[Counts, NDArray[np.float64]]:
        """Unknown (since the last result), degraded or ok, by recent results alone."""
        size, config = len(self.names), self._config
        last = np.full(size, np.nan)
        cells, owners = _columns(catalogue.of_cell)
        np.fmax.at(last, owners, np.array(judge.intake.matrix.last_at, float)[cells])
        usual = max(USUAL_CADENCE_SECONDS, config.seldom_asked_seconds.get("check", 0.0))
        patience = BLIND_SECONDS + 2 * np.array([config.services.get(name, usual) for name in self.names])
        recent = self.counts[np.searchsorted(SECONDS[:-1], patience), np.arange(size)]
        is_probed_now = (self.at - last <= patience) & (self.at - (judge.canary_at or 0.0) <= BLIND_SECONDS)
        is_counted_now = self.at - (judge.counters.fleet.at or 0) <= SECONDS[0]
        is_known = np.where(self._is_probed, is_probed_now, is_counted_now) & recent.any(axis=1)
        now = _probed(judge.intake.windows.over(NOW_SECONDS)[None], catalogue)[0]
        newest = np.where(now.any(axis=1)[:, None], now, recent)
        state = np.where(is_known, np.where(newest[:, GOOD] > 0, OK, DEGRADED), UNKNOWN)
        return state, np.where(is_known, np.nan, last)

    def _listed(self, numbers: Mapping[str, int]) -> NDArray[np.bool_]:
        """All that are configured or had results in 30 days, but for silent ones that left the configuration."""
        is_listed: NDArray[np.bool_] = self.counts[-1].any(axis=1) | (self.at - self._since < SECONDS[-1])
        for kind, _, name in (key.partition("=") for key in self._config.removed):
            if kind == "service" and name in numbers:
                is_listed[numbers[name]] = self.state[numbers[name]] != UNKNOWN
        is_listed[: len(self._config.services)] = True
        return is_listed

    def _mark_maintenance(self, judge: Judgement, numbers: Mapping[str, int]) -> None:
        for mute in judge.triage.in_force(self.at):
            pattern = mute.scope.get("service")
            if pattern and mute.kind == "maintenance":
                for name in [pattern] if pattern in numbers else fnmatch.filter(numbers, pattern):
                    if name != self._store and mute.covers({"region": self._config.region, "service": name}):
                        self.state[numbers[name]], self._since[numbers[name]] = MAINTENANCE, mute.starts_at

    def _mark_incidents(self, number: int) -> None:
        """A silence does not make a service well; only maintenance explains its incidents."""
        state = self.state[number]
        if found := [one for one in self._open(number) if state != MAINTENANCE or not one.muted_by]:
            self.state[number] = FAILING if found[0].severity == "page" else DEGRADED
            self._since[number] = found[0].first_failure_at
        elif state == OK:
            self._since[number] = max(one.closed_at or 0.0 for one in self._incidents[number])

    def _open(self, number: int) -> list[Incident]:
        return [one for one in self._incidents.get(number, ()) if one.state == "open"]

    def by_state(self) -> dict[str, int]:
        """How many services are in each state, the worst first."""
        counts = np.bincount(self.state[self.order], minlength=len(STATES)).tolist()
        return dict(zip(STATES[::-1], counts[::-1], strict=True))

    def find(self, text: str = "", state: str | None = None, names: Collection[str] = ()) -> list[int]:
        """The services that have every word of ``text`` in their names, are in ``state`` and among ``names``."""
        found = [number for number in self.order if self.names[number] in names] if names else self.order
        for word in set(text.casefold().split()):
            found = [number for number in found if word in self.names[number].casefold()]
        return [number for number in found if STATES[self.state[number]] == state] if state else found

    def row(self, number: int) -> dict[str, Any]:
        """The SERVICE of ``docs/reference/api.md``."""
        name, allowed, since = self.names[number], float(self._allowed[number]), float(self._since[number])
        hour, (good, bad) = self.counts[SHOWN["1h"], number].tolist(), self.counts[-1, number].tolist()
        slow, left = self._config.objectives.slow.get(name), budget_remaining(good, bad, allowed)
        rate = burn_rate(hour[GOOD], hour[BAD], allowed)
        lasts = _budget_lasts(left, rate, (good + bad) / max(1, sum(hour)))
        return {
            "name": name,
            "kind": "store" if name == self._store else "service",
            "state": STATES[self.state[number]],
            "since": None if np.isnan(since) else since,
            "incidents": [{key: getattr(one, key) for key in _BRIEF} for one in self._open(number)],
            "source": "canaries" if self._is_probed[number] else "counters" if good + bad else None,
            "objective": round(1 - allowed, 15),
            "good": good,
            "bad": bad,
            "availability": availability(good, bad),
            "budget_remaining": left,
            "burn_rate": rate,
            "budget_gone_at": None if lasts is None else self.at + lasts,
            "slow_ms": slow and slow.limit_ms,
        }


def _budget_lasts(left: float | None, rate: float | None, hours: float) -> float | None:
    """Seconds until the budget is spent; ``hours``: how many hours like the last one the window holds.

    A window that is not full yet earns budget with every attempt. A full one is taken to lose failures at its average rate.
    """
    if left is None or rate is None or left <= 0 or rate <= 1:
        return None
    is_full = hours * 3600 >= 0.99 * SECONDS[-1]
    return min(SECONDS[-1], 3600 * hours * left / (rate - (1 - left if is_full else 1)))


def worst_first(incidents: Iterable[Incident]) -> list[Incident]:
    """Pages before tickets, and of equals the oldest first."""
    return sorted(incidents, key=lambda one: (-SEVERITY_ORDER.index(one.severity), one.first_failure_at, one.id))


def windows_view(counts: Counts) -> dict[str, dict[str, Any]]:
    """Figures of ``counts[window]``, which is good and bad."""
    pairs = zip(SHOWN, counts[list(SHOWN.values())].tolist(), strict=True)
    return {name: {"good": good, "bad": bad, "availability": availability(good, bad)} for name, (good, bad) in pairs}


def subject_counts(fleet: Fleet) -> Counts:
    """``[window, subject]``: good and bad of reads and writes together."""
    rows = np.stack([fleet.tables.rings.sums[kind][:, : fleet.tables.rows] for kind in (GOOD, BAD)], axis=-1)
    return np.cumsum(rows[:, 0::2] + rows[:, 1::2], axis=0)


def _by_service(judge: Judgement, catalogue: Catalogue, incidents: Iterable[Incident]) -> dict[int, list[Incident]]:
    """An incident of counters names only its worst tables; its case has all."""
    cases = {case.incident.id: case.subjects().tolist() for case in judge.counters.incidents.open if case.incident}
    found: dict[int, list[Incident]] = {}
    for one in worst_first(incidents):
        named = map(catalogue.number, catalogue.services_of(one))
        for number in {*named, *(catalogue.of_subject[subject] for subject in cases.get(one.id, ()))}:
            found.setdefault(number, []).append(one)
    return found


def _columns(owners: Mapping[int, int]) -> tuple[Counts, Counts]:
    return np.fromiter(owners, np.int64), np.fromiter(owners.values(), np.int64)


def _added(counts: Counts, owners: Counts, size: int) -> Counts:
    found = np.zeros((len(counts), size, 2), np.int64)
    np.add.at(found.swapaxes(0, 1), owners, counts.swapaxes(0, 1))
    return np.maximum(found, 0)


def _probed(sums: Counts, catalogue: Catalogue) -> Counts:
    nodes, owners = _columns(catalogue.of_node)
    return _added(sums[:, nodes, 0, :2] + sums[:, nodes, 1, :2], owners, len(catalogue.numbers))


def _counted(fleet: Fleet, catalogue: Catalogue) -> Counts:
    """Servers and customers count the same requests: the servers' counts are taken where there are any."""
    counts, owners = subject_counts(fleet), np.array(catalogue.of_subject, np.int64)
    is_server = fleet.roster.vantages == VANTAGES.index(Vantage.SERVER)
    servers, customers = (_added(counts[:, of], owners[of], len(catalogue.numbers)) for of in (is_server, ~is_server))
    return np.where(servers[-1].any(axis=1)[:, None], servers, customers)
