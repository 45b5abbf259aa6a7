"""The interface between the scraper and each kind of reader, and the result of one scrape (pure)."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from collector.config.scrape import ScrapeTarget
from collector.scrape.lead_fields import Fields
from collector.scrape.parts import Meaning
from collector.scrape.survey import Survey
from fivenines_core.model.spans import Span
from fivenines_core.wire.series import Instances, PartReadings, Reading


class GrownSeries(NamedTuple):
    """A series with new ``requests``. ``sample`` has all its labels, and ``writer`` what else is known of its process."""

    sample: str
    writer: Fields
    meaning: Meaning
    requests: int


class Growth(NamedTuple):
    """The requests of a scrape by series. If it ``is_undivided``, they all count as the part ``other``."""

    series: Sequence[GrownSeries]
    samples_of_total: Iterable[str]
    is_undivided: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class ScrapeResult:
    """The result of one scrape.

    The request counts since the previous scrape are in ``readings`` for the bundled store, and in ``by_part`` for a
    service. ``problem`` is a short code if the scrape gave no usable data, and ``detail`` is a human-readable
    explanation. ``skipped`` counts unrecognised samples.
    ``warning`` says what is not counted although the scrape succeeded.

    Call ``commit`` once the readings are stored, to make this scrape the baseline for the next one. If it is not
    called, the next scrape is compared with the old baseline, and so includes these requests again.

    If ``confirm`` is set, the page may be another replica's. Fetch several more at once, and use the result that
    ``confirm`` gives for them instead. ``survey`` judges a service's settings by this response, which takes a while.
    """

    readings: tuple[Reading, ...] = ()
    by_part: tuple[PartReadings, ...] = ()
    gauges: Mapping[str, float] = field(default_factory=dict)
    instances: Instances | None = None
    withheld: tuple[str, ...] = ()
    """The instances behind a Prometheus at which several processes respond in turn. ``detail`` then says so."""
    counted: Span | None = None
    """For a service's metrics page, the time that its counts cover.

    For Prometheus, the time from which this run of the collector has counted, and that of the newest sample.
    """
    skipped: int = 0
    problem: str = ""
    detail: str = ""
    is_refused: bool = False
    """True if the server has really refused the connection (:class:`~collector.scrape.fetching.ScrapeError`)."""
    warning: str = ""
    slow_bound_ms: float | None = None
    commit: Callable[[], None] = lambda: None
    confirm: Callable[[Sequence[str]], ScrapeResult] | None = None
    survey: Callable[[], Survey] | None = None
    growth: Callable[[], Growth] | None = None
    """Returns the requests of ``by_part`` with all their labels, for leads."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FetchLimits:
    """A target's size limit, and its minimum timeout and interval. The collector's settings apply if they are longer.

    A compressed response may be twice as large once decompressed.
    """

    bytes_max: int = 8 * 1024 * 1024
    timeout_seconds: float = 0.0
    interval_seconds: float = 0.0


PAGE_LIMITS = FetchLimits()


class ScrapeReader(Protocol):
    """The reader of one scrape target, with the baseline of its counters."""

    target: ScrapeTarget

    @property
    def limits(self) -> FetchLimits:
        """The limits of the next fetch."""

    @property
    def urls(self) -> Sequence[str]:
        """The URLs to fetch now, if any. Several are queries, whose responses are read together as a JSON array."""

    @property
    def headers(self) -> Mapping[str, str]:
        """The HTTP headers of the request."""

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return the increases in a 200 response. Raises :class:`~collector.scrape.exposition.NotMetricsError`."""
