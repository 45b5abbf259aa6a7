"""Replay a trace through the real evaluator and planner, in virtual time.

The service has one scraped server or one log, and no check. Every sample is a count of its own, and no tick is left
out. Somebody acknowledges each page after five minutes.
"""

import json
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from typing import Literal

import numpy as np

from benchmarks.traffic_noise.scores import OBJECTIVE_PERCENT, History, Message
from benchmarks.traffic_noise.traces import Rows, Trace
from cfa.config import CfaConfig
from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.engine import handover
from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.incident import Incident, IncidentEvent, with_figures
from cfa.incidents.notification import Notification
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from cfa.services.open_incidents import open_incidents
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines.config import parse
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings, ScrapeState, Series

EPOCH = 1_800_000_000
ACKNOWLEDGE_AFTER_SECONDS = 300
LOOK_SECONDS = 60
SERVICE = "api"
SERIES = Series(source=Source.SERVER, host=f"{SERVICE}/a", zone="", operation=OperationClass.CHECK, resource=SERVICE)
NOT_FOUND = "HTTP 404"
PART_NAME = re.compile(r"\bp(\d+)\b")

CountedBy = Literal["counters", "log"]


def replay(trace: Trace, counted_by: CountedBy = "counters", *, is_exact: bool = False) -> History:
    """Return what fivenines does with a trace. Unless ``is_exact``, only the evaluator's stages for traffic run."""
    monitor = _Monitor(counted_by) if is_exact else _TrafficMonitor(counted_by)
    samples = _samples(trace, counted_by)
    for second in range(TICK_SECONDS, trace.seconds + 1, TICK_SECONDS):
        at = EPOCH + second
        by_part = next(samples) if second % trace.sample_seconds == 0 else ()
        # The collector says at every tick that the server can be read, even if there is no count.
        scrape = ScrapeState(target=SERIES.host, zone="", role="server", up=True, at=at - 1, is_log=counted_by == "log")
        monitor.ingest(_entry(at - 0.5, by_part, (scrape,)))
        monitor.tick(at + 0.5)
        monitor.acknowledge_pages(second)
        if second % LOOK_SECONDS == 0:
            monitor.record_state(second)
    return monitor.history


def _samples(trace: Trace, counted_by: CountedBy) -> Iterator[tuple[PartReadings, ...]]:
    """Yield each sample as the collector reports it."""
    both = zip(_by_sample(trace.rows, trace.samples), _by_sample(trace.not_found, trace.samples), strict=True)
    for number, (rows, not_found) in enumerate(both, start=1):
        counts: dict[Outcome, dict[str, int]] = {}
        for _, part, requests, failed in rows:
            if requests > failed:
                counts.setdefault(Outcome.SUCCESS, {})[f"p{part}"] = requests - failed
            if failed:
                counts.setdefault(Outcome.SERVER_FAULT, {})[f"p{part}"] = failed
        if not counts and not not_found:
            yield ()
            continue
        sample = PartReadings(
            series=SERIES,
            at=EPOCH + number * trace.sample_seconds - 1,
            counts=counts,
            writer="access.log" if counted_by == "log" else "",
            covered_seconds=trace.sample_seconds,
        )
        if not_found:
            sample = _with_404s(sample, {f"p{part}": requests for _, part, requests, _ in not_found}, counted_by)
        yield (sample,)


def _by_sample(rows: Rows, samples: int) -> Iterator[list[tuple[int, int, int, int]]]:
    bounds = rows["sample"].searchsorted(np.arange(samples + 1)).tolist()
    for first, end in pairwise(bounds):
        yield rows[first:end].tolist()


def _with_404s(sample: PartReadings, by_part: dict[str, int], counted_by: CountedBy) -> PartReadings:
    """Add requests that got a 404. A log leaves them out, but servers' counters take them for successes."""
    refusals = {NOT_FOUND: sum(by_part.values())}
    if counted_by == "log":
        return replace(sample, counts=sample.counts | {Outcome.CUSTOMER_FAULT: by_part}, refusals=refusals)
    successes = Counter(sample.counts.get(Outcome.SUCCESS)) + Counter(by_part)
    counts = sample.counts | {Outcome.SUCCESS: dict(successes)}
    return replace(sample, counts=counts, refusals=refusals, refused_successes=by_part)


def _entry(at: float, by_part: tuple[PartReadings, ...] = (), targets: tuple[ScrapeState, ...] = ()) -> FeedEntry:
    return FeedEntry(
        cursor=0, received_at=at, host="collector", zone="", source=Source.SERVER, by_part=by_part, targets=targets
    )


def _config(counted_by: CountedBy) -> CfaConfig:
    sources = {
        "counters": {"scrape": "api.example:80", "total": "requests", "bad": 'code="500"', "part": "part"},
        "log": {"log": "/var/log/access.log", "part": "host"},
    }
    counters = {**sources[counted_by], "parts_max": 1000}
    services = {SERVICE: {"objective": f"{OBJECTIVE_PERCENT} %", "counters": counters}}
    return parse(json.dumps({"services": services}), "traffic-noise.yaml").cfa


class _Monitor:
    """An evaluator and a planner, joined as in the engine."""

    def __init__(self, counted_by: CountedBy) -> None:
        config = _config(counted_by)
        routes = Routes.from_config(config.destinations, config.routes, config.escalations)
        self.history = History(LOOK_SECONDS)
        self._evaluator = Evaluator(config)
        self._planner = Planner(routes, config.region, config.inventory)
        self._planner.is_failing = self._evaluator.is_failing
        self._planner.refresh = self._with_figures
        self._context = MessageContext("https://fivenines.example", config.inventory)
        self._unacknowledged_since: dict[str, int] = {}

    def ingest(self, entry: FeedEntry) -> None:
        self._notify(self._evaluator.step(entry))

    def tick(self, at: float) -> None:
        self._notify(self._evaluator.step(_entry(at)))

    def acknowledge_pages(self, second: int) -> None:
        evaluator = self._evaluator
        for incident_id, since in list(self._unacknowledged_since.items()):
            if second - since <= ACKNOWLEDGE_AFTER_SECONDS:
                continue
            del self._unacknowledged_since[incident_id]
            action = OperatorAction(kind="acknowledge", by="on-call", object_id=incident_id)
            rejection = evaluator.check_action(action, evaluator.at)
            if rejection is None:
                recorded = RecordedAction(number=evaluator.triage.applied + 1, after=0, at=evaluator.at, action=action)
                self._notify(evaluator.act(recorded))

    def record_state(self, second: int) -> None:
        """Note whether an incident or a pending failure keeps the service from being ok."""
        failing = [each.incident for each in open_incidents(SERVICE, self._evaluator.incidents(), {}) if each.fails]
        if failing or self._evaluator.alerts.current.pending_traffic_seconds(SERVICE) >= TRAFFIC_WAIT_SECONDS:
            self.history.not_ok_at.append(second)
        if any(incident.severity == "page" for incident in failing):
            self.history.page_open_at.add(second)

    def _with_figures(self, incident: Incident) -> Incident:
        return with_figures(incident, {current.id: current for current in self._evaluator.incidents()})

    def _notify(self, events: list[IncidentEvent]) -> None:
        at = self._evaluator.at
        notifications: list[Notification] = []
        for event in events:
            notifications += self._planner.plan(event)
        notifications += self._planner.plan_due(at, at)
        for notification in notifications:
            # The echo of one's own acknowledgement is no noise.
            if notification.reason != "acknowledged":
                self._record(notification, int(at - EPOCH))

    def _record(self, notification: Notification, second: int) -> None:
        composed = compose(notification, self._context)
        text = f"{composed.first_line}\n{composed.body}"
        parts = frozenset(map(int, PART_NAME.findall(text)))
        is_page = notification.notify == "trigger"
        self.history.messages.append(Message(second, is_page, parts, text, notification.incident.reason))
        if is_page:
            self._unacknowledged_since.setdefault(notification.incident.id, second)
        elif notification.notify == "ticket":
            self.history.ticket_opened_at.setdefault(notification.incident.id, second)


class _TrafficMonitor(_Monitor):
    """A faster monitor, which runs only the stages of :meth:`Evaluator.step` that concern traffic."""

    def ingest(self, entry: FeedEntry) -> None:
        handover.ingest_traffic(self._evaluator, entry, entry.received_at)

    def tick(self, at: float) -> None:
        evaluator = self._evaluator
        evaluator.at = at
        evaluator.feed_at = at
        events = evaluator.triage.process_events(handover.tick_traffic(evaluator, at))
        self._notify(events + evaluator.tick(at))
