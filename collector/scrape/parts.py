"""Tell from a sample's labels which part of a service it counts, and with which outcome (pure)."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from functools import lru_cache

from collector.config.scrape import ServiceCounters
from collector.ingest.named_parts import NamedParts
from collector.ingest.probed_routes import may_be_a_probe
from collector.scrape.exposition import labels_of
from collector.scrape.metrics_page import parse_number, samples_max
from collector.scrape.outcomes import OutcomeRules
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.traffic import OTHER


@dataclass(frozen=True, slots=True)
class Meaning:
    """The part and the outcome of a sample. ``version`` is the value of its ``version_label``, if it has one."""

    part: str
    is_beyond_limit: bool
    outcome: Outcome
    status: str | None
    """The status of a failure, such as ``HTTP 503``, if its labels give one."""
    refusal: str | None
    """The status of refused requests, such as ``HTTP 404``."""
    version: str
    bound: float | None
    """The upper bound of a histogram's bucket, or None for a sample of the counter."""
    may_be_a_probe: bool


class ServiceParts:
    """The parts of one service, shared by all its servers. ``overflowed`` counts the times the limit was hit.

    ``meaning_of`` returns the :class:`Meaning` of a sample's labels, which it parses only once. The
    ``published_parts`` are always counted by name, and take no room from the others.
    """

    def __init__(
        self, counters: ServiceCounters, published_parts: Iterable[str] = (), probed_paths: Collection[str] = ()
    ) -> None:
        self._config = counters
        self._named = NamedParts(counters.service, counters, published_parts)
        self.probed_paths = probed_paths if counters.counted_by == "servers" else ()
        self.rules = OutcomeRules(counters)
        self.overflowed = 0
        self.meaning_of = lru_cache(maxsize=2 * samples_max(counters))(self._interpret)

    @property
    def description(self) -> str:
        """A count for display, such as ``3 routes``. Empty if the service is not split into parts."""
        label = "part" if self._config.part_pattern else self._config.part
        if label is None:
            return ""
        if self.overflowed:
            return f"more than {self._config.parts_max} {label}s (raise parts_max to count each by name)"
        count = len(self._named.known)
        return f"1 {label}" if count == 1 else f"{count} {label}s"

    def _interpret(self, sample: str) -> Meaning:
        labels = labels_of(sample)
        part = self._named.name_in(labels)
        is_admitted = self._named.admit(part)
        outcome = self.rules.outcome_of(labels)
        return Meaning(
            part=part if is_admitted else OTHER,
            is_beyond_limit=not is_admitted,
            outcome=outcome,
            status=self.rules.failure_status(labels) if outcome is Outcome.SERVER_FAULT else None,
            refusal=None if outcome is Outcome.SERVER_FAULT else self.rules.refusal_status(labels),
            version=labels.get(self._config.version_label or "", ""),
            bound=parse_number(labels["le"]) if "le" in labels else None,
            may_be_a_probe=bool(self.probed_paths) and may_be_a_probe(labels, self.probed_paths),
        )
