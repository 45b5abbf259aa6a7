"""Write the results of scrapes to the ledger, and report what cannot be read (shell).

A server that does not respond is recorded as unobserved, not as healthy.
"""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Iterator, Mapping, Sequence

from collector.config.scrape import ScrapeTarget
from collector.ingest.good_errors import GoodErrors
from collector.ingest.metrics import Metrics
from collector.ingest.scrape_problems import server_component
from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.ingest.unreadable import UnreadableWriters
from collector.ledger.writer import BusyError, LedgerWriter, StorageUnavailableError
from collector.scrape.clock_step import ClockStep
from collector.scrape.deltas import ScrapeGaps
from collector.scrape.leads import CounterTallies
from collector.scrape.reader import ScrapeResult
from collector.scrape.replicas import INDISTINCT
from collector.scrape.roster import Server, server_name, shown_name
from collector.scrape.target_state import NOT_READ_YET, TargetState
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.leads import FieldTally
from fivenines_core.wire.series import ScrapeState

logger = logging.getLogger("collector")

_WHOLE_TARGET = Server()
"""The server of a target that is not read address by address."""
_READABLE = ("", "partial_response", INDISTINCT)
"""A partial response is counted, and indistinct replicas are a problem of their own."""


class ScrapeRecorder:
    """Records the scrapes of all targets.

    ``sources`` maps each target of a service to the name under which its problems are reported.
    Every server is tried once in ``round_seconds``.
    """

    def __init__(
        self,
        writer: LedgerWriter,
        metrics: Metrics,
        sources: Mapping[str, str],
        clock: Callable[[], float],
        round_seconds: float,
    ) -> None:
        self._writer = writer
        self._metrics = metrics
        self._clock = clock
        self._clock_step = ClockStep()
        self._states: dict[str, TargetState] = {}
        self._changed: set[str] = set()
        """The targets with a change that is not in the feed yet. Gauges and surveys wait for the periodic report."""
        self._warnings: set[tuple[str, str]] = set()
        self._gaps = ScrapeGaps()
        self._sources = sources
        self._unreadable = UnreadableWriters(INTERNAL_PROBLEMS, round_seconds)
        self._lost_instances: dict[str, Sequence[str]] = {}
        """By target, the instances that its Prometheus could not scrape at the last response."""
        self._good_errors = GoodErrors(sources, INTERNAL_PROBLEMS)
        self.tallies: dict[str, CounterTallies] = {}
        """By the name of each target that has leads, the tallies of its source."""

    def state_of(self, target: ScrapeTarget) -> ScrapeState | None:
        """Return a target's latest state, or None if none of its servers has been scraped."""
        state = self._states.get(target.name)
        # ``problems`` has an entry for every scraped server, which is "" if the scrape succeeded.
        return state.published() if state and state.problems else None

    @contextlib.contextmanager
    def surviving_errors(self, target: ScrapeTarget, server: Server = _WHOLE_TARGET) -> Iterator[None]:
        """Keep a bug that one target provokes from stopping the others."""
        try:
            yield
        except Exception:
            logger.exception("scrape of %s failed", target.name)
            self._record_readability(target, server, "internal_error")

    async def record(
        self,
        target: ScrapeTarget,
        result: ScrapeResult,
        at: float,
        server: Server = _WHOLE_TARGET,
        bookmarks: tuple[Bookmark, ...] = (),
    ) -> None:
        """Store a scrape's counts and any change of its target's state, and make it the baseline of the next.

        ``at`` is the scrape's time of day. ``now``, here and in the methods below, is monotonic.
        """
        now = asyncio.get_running_loop().time()
        state = self._states.setdefault(target.name, TargetState(target))
        self._note_change(target, server, state.problem_of(server), result)
        if result.instances != state.instances:
            self._changed.add(target.name)
        state.record(server, result, at)
        self._report_problems(target, state, result, at)
        self._record_readability(target, server, result.problem)
        if result.instances:
            # Instances are withheld if several processes respond there in turn. That is a problem of its own.
            lost = [instance for instance in result.instances.unreadable if instance not in result.withheld]
            self._record_instances(target, lost, now)
        # If the clock was set forward, the skipped time is taken off the time that the counts cover.
        self._clock_step.follow(self._clock(), now)
        by_part = tuple(map(self._clock_step.taken_off, result.by_part))
        tallies = self._tally(target, result, now)
        with contextlib.suppress(StorageUnavailableError, BusyError):
            # If storing fails, the commit is skipped, and the next scrape includes these requests again.
            if result.readings or by_part or bookmarks:
                await self._writer.submit(
                    ScrapeSubmission(
                        zone=target.zone,
                        readings=result.readings,
                        by_part=by_part,
                        bookmarks=bookmarks,
                        tallies=tallies,
                    )
                )
            result.commit()
            # A survey checks the settings against the counters. Its "good errors" are failures that count as good.
            if survey := state.survey_if_due(server, result, now):
                self._good_errors.record(target.name, survey.good_errors, now)
            if target.name in self._changed and state.problems:
                # The state is submitted separately, because a feed entry with clients' counts is marked as theirs.
                self._changed.remove(target.name)
                await self._writer.submit(ScrapeSubmission(zone=target.zone, targets=(state.published(),)))

    def expect(self, target: ScrapeTarget, server: Server) -> None:
        """Note a new server of a target."""
        self._states.setdefault(target.name, TargetState(target)).expect(server)

    def forget(self, target: ScrapeTarget, server: Server) -> None:
        """Forget a server that has left its target."""
        self._states[target.name].forget(server)
        self._record_readability(target, server, problem="")
        self._changed.add(target.name)

    async def report(self, states: list[ScrapeState]) -> None:
        """Store these states, and the failed scrapes. Otherwise an unresponsive server would look like an idle one."""
        with contextlib.suppress(StorageUnavailableError, BusyError):
            if states:
                await self._writer.submit(ScrapeSubmission(zone="", targets=tuple(states)))
            for zone, unobserved in self._gaps.pending():
                await self._writer.submit(ScrapeSubmission(zone=zone, unobserved=unobserved))
                self._gaps.mark_stored(zone, unobserved)

    def _tally(self, target: ScrapeTarget, result: ScrapeResult, now: float) -> tuple[FieldTally, ...]:
        if target.name not in self.tallies:
            return ()
        try:
            return self.tallies[target.name].of(result, now)
        except Exception as error:  # noqa: BLE001 -- the counts must go on. Its message may quote a label
            fault = type(error).__name__
            self._warn_once(target, f"some requests are missing from the leads, because fivenines has a fault: {fault}")
            return ()

    def _record_readability(self, target: ScrapeTarget, server: Server, problem: str) -> None:
        source = self._sources.get(target.name)
        if source is None:  # it belongs to no service
            return
        # The error's own text is left out, because it may hold a secret URL.
        detail = "" if problem in _READABLE else f"{shown_name(target.name, server)}: {problem.replace('_', ' ')}"
        now = asyncio.get_running_loop().time()
        self._unreadable.record(source, server_name(target.name, server.number), detail, now)

    def _record_instances(self, target: ScrapeTarget, unreadable: Sequence[str], now: float) -> None:
        """Record which instances a Prometheus cannot scrape. An empty detail says that one is readable again.

        Each instance is timed separately, so that the short absences of a rolling restart do not add up to a problem.
        """
        source = self._sources.get(target.name)
        if source is None:
            return
        for instance in sorted({*self._lost_instances.get(target.name, ()), *unreadable}):
            detail = f"Prometheus has no usable samples of {instance}" if instance in unreadable else ""
            self._unreadable.record(source, f"{target.name} {instance}", detail, now)
        self._lost_instances[target.name] = unreadable

    def _note_change(self, target: ScrapeTarget, server: Server, before: str, result: ScrapeResult) -> None:
        if before == result.problem:
            return
        self._changed.add(target.name)
        name = shown_name(target.name, server)
        if result.problem:
            logger.info("server %s is silent: %s", name, f"{result.problem} {result.detail}".rstrip())
        elif before != NOT_READ_YET:
            logger.info("server %s is up", name)

    def _report_problems(self, target: ScrapeTarget, state: TargetState, result: ScrapeResult, at: float) -> None:
        # A target is up if at least one of its servers was read.
        self._metrics.scrape_up.labels(target.name).set(int(not all(state.problems)))
        self._metrics.scrapes.labels(result.problem or "ok").inc()
        self._metrics.samples_skipped.inc(result.skipped)
        if result.problem:
            self._gaps.record(target, result.problem, at)
        if result.problem == INDISTINCT or result.withheld:
            INTERNAL_PROBLEMS.report(InternalProblemKind.REPLICAS_INDISTINCT, server_component(target), result.detail)
        elif not result.problem and INDISTINCT not in state.problems and target.role in ("server", "client"):
            INTERNAL_PROBLEMS.clear(InternalProblemKind.REPLICAS_INDISTINCT, server_component(target))
        if result.warning:
            self._warn_once(target, result.warning)

    def _warn_once(self, target: ScrapeTarget, warning: str) -> None:
        if (target.name, warning) not in self._warnings:
            self._warnings.add((target.name, warning))
            logger.warning("server %s: %s", target.name, warning)
