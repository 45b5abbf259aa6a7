"""Build time series from the store's metrics during a drill, and check them against expected bounds (pure).

A *figure* is a metric query that a scenario lists under ``figures``, and becomes one panel of the drill's chart. It is
sampled once a second, and has one *line* (time series) for each value of its ``by`` label. For example, a figure with
``rate: store_requests_total`` and ``by: server`` has one line of requests per second for each server.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Literal, NamedTuple, Self

from prometheus_client import Metric
from pydantic import BeforeValidator, Field, model_validator

from collector.config.scrape import Selector
from collector.config.selector import match_all, parse_selector
from fivenines_core.io.quantities import parse_duration
from fivenines_core.model.settings import Frozen

type MetricsByServer = Mapping[str, Sequence[Metric]]
"""The scraped metric families of each server that responded."""


Duration = Annotated[float, BeforeValidator(parse_duration)]


class Figure(Frozen):
    """A metric query that is sampled during a drill and drawn as one panel of its chart."""

    name: str = Field(min_length=1)
    value: Selector | None = None
    rate: Selector | None = None
    per: Selector | None = Field(None, description="divide by the rate of this counter")
    by: str = Field("", description="one line for each value of this label, or for each 'server'")
    combine: Literal["sum", "max"] = "sum"

    @model_validator(mode="after")
    def _check_value_or_rate(self) -> Self:
        if (self.value is None) == (self.rate is None):
            raise ValueError("give either 'value' or 'rate'")
        if self.per and not self.rate:
            raise ValueError("'per' goes with 'rate'")
        return self

    @property
    def metrics(self) -> list[str]:
        """The names of the metrics that the query reads."""
        return [parse_selector(text)[0] for text in (self.value, self.rate, self.per) if text]


class ExpectedFigure(Frozen):
    """Bounds on a figure over a time range. Times count from the start of the drill."""

    name: str
    line: str | None = Field(None, description="a value of the figure's 'by' label; default: every line")
    start: Duration = Field(0.0, alias="from")
    end: Duration | None = Field(None, alias="to")
    of: Literal["mean", "min", "max"] = "mean"
    at_least: float | None = None
    at_most: float | None = None

    @model_validator(mode="after")
    def _check_bounds(self) -> Self:
        if self.at_least is None and self.at_most is None:
            raise ValueError("give 'at_least', 'at_most' or both")
        if self.end is not None and self.end <= self.start:
            raise ValueError("'to' must be later than 'from'")
        return self


class WeightedSample(NamedTuple):
    """One point of a line.

    For a rate or a ratio, ``weight`` is the denominator of ``value``. The weighted mean of the points then equals the
    total numerator divided by the total denominator.
    """

    at: float
    value: float
    weight: float


@dataclass(frozen=True, slots=True)
class FigureCheck:
    """The result of checking one expectation on one line. ``found`` is the measured value, or None without samples."""

    text: str
    found: float | None
    passed: bool


@dataclass(frozen=True, slots=True)
class MeasuredFigure:
    """A figure after the drill: the (seconds, value) points of each line, and the results of its checks."""

    name: str
    lines: dict[str, list[tuple[float, float]]]
    checks: list[FigureCheck]


class _SelectorReader:
    """Evaluates one metric selector on successive scrapes."""

    def __init__(self, text: str, figure: Figure) -> None:
        self.name, self._matchers = parse_selector(text)
        self._figure = figure
        self._last: dict[str, dict[object, float]] = {}
        """The values of each server's latest scrape, by server and then by the labels of the series."""
        # This becomes True once any server has the metric, even if no sample matches the selector's labels.
        self.exists = False

    def read(self, scrape: MetricsByServer) -> dict[str, float]:
        """Return each line's current value or, for a rate, its increase since the previous scrape."""
        values_by_line: dict[str, list[float]] = defaultdict(list)
        for server, families in scrape.items():
            before = self._last.get(server)
            self._last[server] = {}
            for labels, value in self._samples(server, families):
                series = tuple(labels.items())
                self._last[server][series] = value
                # A server's first scrape shows no increase. A series that appears later has started from zero.
                last = value if before is None else before.get(series, 0.0)
                # A counter that has fallen was reset, so its whole value is the increase.
                use_increase = self._figure.rate and value >= last
                line = labels.get(self._figure.by, "")
                values_by_line[line].append(value - last if use_increase else value)
        return {
            line: max(values) if self._figure.combine == "max" else sum(values)
            for line, values in values_by_line.items()
        }

    def _samples(self, server: str, families: Iterable[Metric]) -> Iterator[tuple[dict[str, str], float]]:
        for family in families:
            if self.name.removeprefix(family.name) in _SUFFIXES.get(family.type, ("",)):
                self.exists = True
                for sample in family.samples:
                    labels = {"server": server, **sample.labels}
                    if sample.name == self.name and match_all(self._matchers, labels):
                        yield labels, sample.value


# The name of a sample is that of its metric family plus one of these suffixes, by the family's type.
_SUFFIXES = {"counter": ("_total",), "histogram": ("_bucket", "_count", "_sum")}


class _Sample(NamedTuple):
    """One scrape's contribution to a figure. A line's value is its amount divided by its divisor.

    Both mappings are keyed by line. The divisor under the key ``""`` applies to every line that has none of its own.
    """

    at: float
    amounts: dict[str, float]
    divisors: dict[str, float]


class FigureRecorder:
    """Collects the samples of one figure during a drill."""

    def __init__(self, figure: Figure) -> None:
        self.figure = figure
        self._readers = [
            _SelectorReader(expression, figure) for expression in (figure.value, figure.rate, figure.per) if expression
        ]
        self._samples: list[_Sample] = []
        self._at: float | None = None

    def add_sample(self, at: float, scrape: MetricsByServer) -> None:
        """Add a sample taken ``at`` seconds after the start of the drill."""
        # The first reader is that of ``value`` or ``rate``. There is a second one only if the figure has ``per``.
        readings = [reader.read(scrape) for reader in self._readers]
        amounts = readings[0]
        if self.figure.value:
            self._samples.append(_Sample(at, amounts, divisors=dict.fromkeys(amounts, 1.0)))
        elif self._at is not None:
            # Divide by the increase of the ``per`` counter, or else by the seconds since the previous sample.
            divisors = readings[1] if self.figure.per else {"": at - self._at}
            self._samples.append(_Sample(at, amounts, divisors))
        self._at = at

    def evaluate(self, expectations: Iterable[ExpectedFigure]) -> MeasuredFigure:
        """Return the figure's lines, checked against the expectations that name this figure."""
        name = self.figure.name
        if unknown := [reader.name for reader in self._readers if not reader.exists]:
            return MeasuredFigure(
                name, {}, [FigureCheck(f"{name}: no server has the metric {unknown[0]}", None, False)]
            )
        lines = sorted({line for sample in self._samples for line in sample.amounts}) or [""]
        checks = [
            _check_bounds(expected, line, self._points(line))
            for expected in expectations
            if expected.name == name
            for line in (lines if expected.line is None else [expected.line])
        ]
        points_by_line = {
            line: [(round(point.at, 2), round(point.value, 6)) for point in self._points(line)] for line in lines
        }
        return MeasuredFigure(name, points_by_line, checks)

    def _points(self, line: str) -> list[WeightedSample]:
        return [
            WeightedSample(at, amounts.get(line, 0.0) / divisor, divisor)
            for at, amounts, divisors in self._samples
            if (divisor := divisors.get(line, divisors.get("")))
        ]


def _check_bounds(expected: ExpectedFigure, line: str, points: list[WeightedSample]) -> FigureCheck:
    start, end, low, high = expected.start, expected.end, expected.at_least, expected.at_most
    # Samples are not taken exactly on the second. A rate covers the second before its sample, so the one at ``start``
    # lies outside the range.
    inside = [point for point in points if start < round(point.at) and (end is None or round(point.at) <= end)]
    name = f"{expected.name} ({line})" if line else expected.name
    until = "the end" if end is None else f"{end:g} s"
    label = f"{name}, {start:g} s to {until}"
    if not inside:
        return FigureCheck(f"{label}: no sample", None, False)
    values = [point.value for point in inside]
    mean = sum(point.value * point.weight for point in inside) / sum(point.weight for point in inside)
    actual = round({"mean": mean, "min": min(values), "max": max(values)}[expected.of], 6)
    bounds = " and ".join(
        f"at {word} {bound:g}" for word, bound in (("least", low), ("most", high)) if bound is not None
    )
    passed = (low is None or actual >= low) and (high is None or actual <= high)
    return FigureCheck(f"{label}: {expected.of} {actual:.4g}, expected {bounds}", actual, passed)
