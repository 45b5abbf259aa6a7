"""What the ledger's feed counts of single tables and of the parts of services: requests of customers and servers, judged as one (pure).

Canaries ask one table and a few routes; these counters know all. What canaries ask themselves is theirs to judge: servers count those
requests, too. Storage nodes count the same requests once more, and are left out.
"""

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from typing import Any

import msgspec
import numpy as np

from cfa.config.policy import CUSTOMER_VOTES, EPISODE_GAP_SECONDS
from cfa.detectors.counters.alert import Case
from cfa.detectors.counters.causes import causes_of
from cfa.detectors.counters.describe import Word
from cfa.detectors.counters.fleet import Fleet
from cfa.detectors.counters.incidents import TableIncidents
from cfa.detectors.counters.rings import BAD, EXCLUDED, GOOD
from cfa.detectors.counters.roster import VANTAGES
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.triage import Triage
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import Objective, jeffreys
from cfa.statistics.windows import by_kind
from fivenines_core.wire.observation import Level, Vantage
from fivenines_core.wire.series import FeedEntry, Reading, Series, service_of

SUBJECTS_MOST = 4_000
"""Tables by vantage. Whoever has more sends them in columns (``docs/dynamodb/tables.md``)."""
MASKED_PART = 0.05
"""Retries mask failures when calls surely fail at most this part as often as requests do."""
ALONE = "one_customer_alone"
ROWS_ASKED = 100
"""Of more failing tables than this the others say the same."""


@dataclass(slots=True, kw_only=True)
class Failing:
    """A table and side since it began to fail as it does now: failures by witness, and customers' calls, retries and all."""

    customers: dict[str, int] = field(default_factory=dict)
    trusted: dict[str, int] = field(default_factory=dict)
    """Servers, and canaries: each is believed alone."""
    calls: int = 0
    calls_failed: int = 0
    at: float = 0.0
    """Of the last failure."""

    @property
    def is_one_customer(self) -> bool:
        """Whether a single customer tells of it, who may be at fault itself."""
        return not self.trusted and sum(count >= CUSTOMER_VOTES for count in self.customers.values()) < 2


class Counters:
    """Entries in by :meth:`take`; :meth:`evaluate` judges every ten seconds."""

    def __init__(
        self, judged: tuple[str, Objective, float, str | None], triage: Triage, via: Collection[str] = ()
    ) -> None:
        """``judged``: region, objective, false pages a year, pattern of groups. ``triage`` knows what people were paged for.

        ``via``: endpoints that canaries reach by way of another, whose servers know their tables without the service's name.
        """
        region, objective, false_pages_per_year, groups = judged
        self.fleet = Fleet(objective, false_pages_per_year, groups)
        self.incidents = TableIncidents(region, self._word, self._is_told)
        self._triage, self._via = triage, via
        self.left_out = 0
        """Requests of tables beyond :data:`SUBJECTS_MOST`."""
        self._failing: dict[tuple[str, int], Failing] = {}
        self._asked: set[str] = set()
        self._tell_attempts: set[tuple[str, str]] = set()
        """Customers and tables of which single attempts are heard: their calls are the same requests again."""

    def take(self, entry: FeedEntry) -> None:
        """Counts what one witness brought."""
        if entry.vantage is Vantage.CANARY:
            for series in (reading.series for reading in entry.readings):
                self._asked.add(series.table)
                if series.endpoint in self._via:
                    self._asked.add(series.table.rpartition("/")[2])
            return
        for reading in entry.readings:
            series, (good, bad, excluded) = reading.series, by_kind(reading.counts)
            if series.node is not None or series.table in self._asked:
                continue
            if self._is_new(series):
                self._count(reading, entry.received_at, (good, bad, excluded))
            failing = self._failing.get((_name(series), SIDES.index(series.operation.side)))
            if failing is not None and series.level is Level.CALL:
                failing.calls, failing.calls_failed = failing.calls + good + bad, failing.calls_failed + bad

    def _is_new(self, series: Series) -> bool:
        """Where a customer's single attempts are heard, its calls are the same requests again."""
        who = (series.host, series.table)
        if series.level is Level.ATTEMPT and series.vantage is Vantage.CUSTOMER:
            self._tell_attempts.add(who)
        return series.level is Level.ATTEMPT or (series.level is Level.CALL and who not in self._tell_attempts)

    def _count(self, reading: Reading, at: float, counts: tuple[int, int, int]) -> None:
        """``counts``: good, bad and excluded."""
        series, roster = reading.series, self.fleet.roster
        vantage = Vantage.SERVER if series.vantage is Vantage.SERVER else Vantage.CUSTOMER
        table = _name(series)
        if roster.subject(vantage, table) is None and len(roster.tables) >= SUBJECTS_MOST:
            self.left_out += sum(counts)
            return
        subject, side = roster.enrol(VANTAGES.index(vantage), table), SIDES.index(series.operation.side)
        self.fleet.reserve()
        for kind, count in zip((GOOD, BAD, EXCLUDED), counts, strict=True):
            if count:
                self.fleet.add(at, reading.at, 2 * subject + side, kind, count)
        if counts[1]:
            failing = self._failing.get((table, side))
            if failing is None or at - failing.at > EPISODE_GAP_SECONDS:
                failing = self._failing[table, side] = Failing()
            failing.at = at
            by = failing.customers if series.vantage is Vantage.CUSTOMER else failing.trusted
            by[series.host] = by.get(series.host, 0) + counts[1]

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """What has changed, when ten seconds are over."""
        if not self.fleet.due(at):
            return []
        tick = self.fleet.tick(at)
        events = self.incidents.evaluate(tick, self.fleet)
        watched = {*tick.tables.rows.tolist(), *(row for case in self.incidents.open for row in case.rows.tolist())}
        keep = {(self.fleet.roster.tables[row // 2], row % 2) for row in watched}
        self._failing = {key: failing for key, failing in self._failing.items() if key in keep}
        return events

    def _word(self, case: Case) -> Word:
        """Who tells of it, and whether anybody is hurt."""
        known = self._known(case)
        hosts = known.trusted if VANTAGES[case.vantage] is Vantage.SERVER else known.customers
        word = Word(hosts=tuple(sorted(hosts)), finding="not_covered")
        if known.calls and jeffreys(known.calls_failed, known.calls)[1] <= MASKED_PART * case.share:
            text = f"customers' calls succeed, {known.calls - known.calls_failed} of {known.calls}: retries mask it"
            return replace(word, finding="masked_by_retries", text=text, ticket="masked_by_retries")
        return replace(word, text="nobody else tells of it", ticket=ALONE) if known.is_one_customer else word

    def _known(self, case: Case) -> Failing:
        """What is known of all rows of a case together."""
        tables, total = self.fleet.roster.tables, Failing()
        for row in case.rows[:ROWS_ASKED].tolist():
            one = self._failing.get((tables[row // 2], row % 2), Failing())
            total.customers = dict(Counter(total.customers) + Counter(one.customers))
            total.trusted = dict(Counter(total.trusted) + Counter(one.trusted))
            total.calls, total.calls_failed = total.calls + one.calls, total.calls_failed + one.calls_failed
        return total

    def _is_told(self, case: Case, incident: Incident, at: float) -> bool:
        """By the other vantage, or by what people were paged for."""
        if self._causes(case, incident, at):
            case.spell_at = case.failed_at  # explained so far: an outage that follows need only explain what comes next
            return True
        return any(one.state == "open" and one.scope == incident.scope for one in self.incidents.told)

    def explained(self, incident: Incident, at: float) -> list[str]:
        """What people were paged for that accounts for ``incident``, if it is of counters."""
        ours = (one for one in self.incidents.open if one.incident and one.incident.id == incident.id)
        return [cause for case in ours for cause in self._causes(case, incident, at)]

    def _causes(self, case: Case, incident: Incident, at: float) -> list[str]:
        """By when the failures of now began: what failed before a pause may have had another cause."""
        incident = replace(incident, first_failure_at=max(incident.first_failure_at, case.spell_at))
        ours = {one.id for one in self.incidents.told if one.side == incident.side}
        others = (one.view(one.incident) for one in self._triage.incidents.values() if one.incident.id not in ours)
        return [cause.id for cause in causes_of(others, at) if cause.explains(incident)]

    def adopt(self, incident: Incident, vantage: Vantage, tables: Iterable[str]) -> None:
        """Goes on with an open incident that was found in another way."""
        index, own = VANTAGES.index(vantage), incident.scope.get("table")
        subjects = [self.fleet.roster.enrol(index, table) for table in ([own] if own else tables)]
        self.fleet.reserve()
        seen = incident.evidence
        case = Case(
            vantage=index,
            kind="table" if own else "service",
            scope=incident.scope,
            rows=np.array([2 * s + SIDES.index(side) for s in sorted(subjects) for side in incident.operations]),
            since=incident.first_failure_at,
            good=seen.attempts - seen.failures,
            bad=seen.failures,
            asked_at=incident.opened_at,
            incident=incident,
        )
        self.incidents.open.append(case)

    def state(self) -> dict[str, Any]:
        """For the snapshot."""
        return {
            "fleet": self.fleet.state(),
            "incidents": self.incidents.state(),
            "failing": [[*key, failing] for key, failing in self._failing.items()],
            "asked": sorted(self._asked),
            "tell_attempts": sorted(self._tell_attempts),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        self.fleet.load(state["fleet"])
        self.incidents.load(state["incidents"])
        self._asked = set(state["asked"])
        failing = msgspec.convert(state["failing"], list[tuple[str, int, Failing]])
        self._failing = {(table, side): one for table, side, one in failing}
        self._tell_attempts = {(host, table) for host, table in state["tell_attempts"]}


def _name(series: Series) -> str:
    """What has no part is the whole service: ``shop/``."""
    is_service = "/" not in series.table and service_of(series.table, series.operation)
    return f"{series.table}/" if is_service else series.table
