"""Keep apart one small client that fails alone, which is a ticket and no downtime (pure).

A failure is *due* once it has lasted for long enough to page. When the lone client's failures are, they move here from
the source ``clients``. For as long as they last, its requests are *settled*: everybody else is judged without them.
"""

from math import inf

import msgspec

from cfa.config.policy import LONE_CLIENT_SHARE
from cfa.detectors.traffic.counts.settled import Settled, is_own_problem
from cfa.detectors.traffic.failures import course
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.source import Sources, SourceTraffic
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.findings.places import Places
from cfa.detectors.traffic.model.count_table import sum_of
from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.model.thresholds import GIVEN_UP_SECONDS
from cfa.statistics.objective import Verdict, verdict

MIN_OTHER_CLIENTS = 2
GROWN_SECONDS = 300.0
"""A client is no longer small if its failed requests were a tenth of everybody's requests for so long."""


class LoneClient(msgspec.Struct):
    """The lone client of one service. ``name`` is None while it has none, and ``failures`` is empty until one is due."""

    name: str | None = None
    failures: dict[str, OpenFailure] = {}
    earlier_parts: set[str] = set()
    """The parts that failed before the client did, and so not because of it."""
    has_grown: bool = False
    """True while it is too large to be a lone client (see ``GROWN_SECONDS``)."""

    def is_suspected_for(self, part: str) -> bool:
        """Return whether a failure of the clients, which is not due yet, seems to be this client's."""
        return self.name is not None and not self.failures and part not in self.earlier_parts

    def settle_new_counts(self, clients: SourceTraffic) -> None:
        """Keep its latest requests from the others' judgement, unless it has become too large to be alone."""
        if not self.failures or self.name is None:
            return
        history = clients.tracked.history
        latest = history.totals()
        failed = latest.rows(is_own_problem(latest, self.name)).between(history.until - GROWN_SECONDS, inf).failed
        self.has_grown = failed > LONE_CLIENT_SHARE * latest.between(history.until - GROWN_SECONDS, inf).requests
        own_times = [time for time in clients.tracked.settled.times if time.lone_client == self.name]
        if own_times and not self.has_grown:
            own_times[-1].until = history.until

    def own_tick(self, clients: SourceTraffic, tick: Tick) -> Tick:
        """Return a tick of the clients in which only this one's requests fail."""
        table = clients.tracked.history.table()
        table.failed[table.of_origins(lambda origin: origin.client != self.name)] = 0
        return tick._replace(table=table)

    def follow(self, sources: Sources, tick: Tick | None) -> Tick | None:
        """Take in a tick in which all sources have been judged. Return its own tick, if it has failures."""
        clients = sources.get("clients")
        if not self.failures:
            self.has_grown = False
            self.name = _failing_alone(sources, tick) if tick else None
            self._take_due_failures(clients)
        if clients is None or tick is None or not self.failures:
            return None
        if any(part != WHOLE and part not in clients.tracked.history.columns for part in self.failures):
            # A new ``part`` setting no longer counts its parts. If it goes on failing, that is found anew.
            self.failures = {WHOLE: next(iter(self.failures.values()))}
            self.failures[WHOLE].is_out_of_sight = True
        own = self.own_tick(clients, tick)
        all_parts = ~clients.tracked.history.mask([])
        for part, failure in self.failures.items():
            course.follow(failure, clients.tracked.counts_of(part, own.table, all_parts), own)
        return own

    def _take_due_failures(self, clients: SourceTraffic | None) -> None:
        """Move the clients' failures here, once one is due that was not due before this client was suspected."""
        failures = clients.tracked.failures if clients else {}
        due = {part for part, failure in failures.items() if failure.is_due}
        if self.name:  # while a client is suspected, no further part counts as earlier
            self.earlier_parts = self.earlier_parts & due
        else:
            self.earlier_parts = due - {WHOLE}
        if clients is None or self.name is None or not due - self.earlier_parts:
            return
        self.failures = {part: failures.pop(part) for part in sorted(failures.keys() - self.earlier_parts)}
        clients.tracked.suspects = {}
        since = min(failure.traced_to for failure in self.failures.values())
        clients.tracked.settled.times.append(Settled(since, clients.tracked.history.until, lone_client=self.name))


def _failing_alone(sources: Sources, tick: Tick) -> str | None:
    """Return a small client that fails while the other clients and the servers do not, or None."""
    clients = sources["clients"]
    # A client that cannot be read for a moment still counts among the others.
    writers = clients.writers.by_name.values()
    in_service = {writer.client for writer in writers if tick.at - writer.counted_until < GIVEN_UP_SECONDS}
    if not clients.has_failures or len(in_service) <= MIN_OTHER_CLIENTS:
        return None
    if servers := sources.get("servers"):
        # Among many tenants, one or another is often suspected for a moment.
        failing = servers.tracked.failures.keys() - servers.tracked.muted
        if failing or WHOLE in servers.tracked.suspects:
            return None

    part, failure = max(clients.failures.items(), key=lambda item: (item[1].failed_by, item[1].counted.failed))
    places = Places(part, failure, clients.tracked, tick)
    # Failures that the service has answered are no client's own, so they count under no name.
    client = places.concentration(lambda origin: "" if origin.was_answered else origin.client)
    if client is None:
        return None
    by_client = places.sums_by(lambda origin: origin.client)
    own = by_client.pop(client)
    others = sum_of(by_client.values())
    is_small = own.requests < LONE_CLIENT_SHARE * (own.requests + others.requests)
    verdict_of_others = verdict(round(others.requests - others.failed), round(others.failed), places.healthy_share)
    return client if is_small and verdict_of_others is not Verdict.BREACH else None
