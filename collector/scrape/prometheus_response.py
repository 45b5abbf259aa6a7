"""Parse a response of Prometheus' query API into series with their samples (pure).

https://prometheus.io/docs/prometheus/latest/querying/api/#expression-query-result-formats
"""

import msgspec

from collector.scrape.exposition import NotMetricsError

SERIES_MAX = 100_000
"""The maximum number of series in one response. More indicates a label with unbounded values."""


class QuerySeries(msgspec.Struct, gc=False):
    """One series. ``values`` holds its samples, oldest first, as epoch seconds and value."""

    metric: dict[str, str]
    values: list[tuple[float, float]] = []
    value: tuple[float, float] | None = None
    histograms: msgspec.Raw = msgspec.Raw()
    histogram: msgspec.Raw = msgspec.Raw()

    def __post_init__(self) -> None:
        if self.value:  # an instant vector has a single sample
            self.values = [self.value]

    @property
    def name(self) -> str:
        """The metric's name, or "" if the query removed it."""
        return self.metric.get("__name__", "")

    @property
    def last_value(self) -> float:
        """The value of the newest sample."""
        _, value = self.values[-1]
        return value

    @property
    def is_native_histogram(self) -> bool:
        """True if the samples are native histograms, which are not parsed."""
        return bool(self.histograms or self.histogram)


class _QueryData(msgspec.Struct):
    result: list[QuerySeries] = []


class QueryResponse(msgspec.Struct):
    """A response. Thanos reports missing data in ``warnings``, and a VictoriaMetrics cluster in ``isPartial``."""

    status: str
    data: _QueryData = msgspec.field(default_factory=_QueryData)
    error: str = ""
    warnings: list[str] = []
    is_partial: bool = msgspec.field(default=False, name="isPartial")

    @property
    def warning(self) -> str:
        """The reason why series or samples may be missing, or "" if the response is complete."""
        return "; ".join(self.warnings)[:200] or ("a storage node did not respond" if self.is_partial else "")

    def named(self, *names: str) -> list[QuerySeries]:
        """Return the series of the first of these metrics that has samples."""
        for name in filter(None, names):
            if matching := [series for series in self.data.result if series.name == name and series.values]:
                return matching
        return []


# It is not strict, because values are numbers in strings.
_DECODER = msgspec.json.Decoder(QueryResponse | list[QueryResponse], strict=False)


def parse_response(text: str) -> QueryResponse:
    """Parse a successful response, or an array of them as one.

    Raises :class:`~collector.scrape.exposition.NotMetricsError`.
    """
    try:
        # The decoder reads "Inf" as a number, but not "+Inf". The bracket limits this to values, and spares le="+Inf".
        decoded = _DECODER.decode(text.replace('"+Inf"]', '"Inf"]'))
    except (msgspec.DecodeError, RecursionError) as error:
        raise NotMetricsError(f"not an answer of Prometheus: {error}") from error
    response = _joined(decoded if isinstance(decoded, list) else [decoded])
    if response.warning and not response.data.result:
        raise NotMetricsError(response.warning)
    if len(response.data.result) > SERIES_MAX:
        raise NotMetricsError(f"{len(response.data.result)} series, at most {SERIES_MAX}; select fewer in `total`")
    return response


def _joined(responses: list[QueryResponse]) -> QueryResponse:
    joined = QueryResponse("success")
    for response in responses:
        if response.status != "success":
            raise NotMetricsError(response.error[:200])
        joined.data.result += response.data.result
        joined.warnings += [warning for warning in response.warnings if warning not in joined.warnings]
        joined.is_partial |= response.is_partial
    return joined
