"""Find signs that settings name the wrong counter, or divide it by the wrong label (pure).

The doubts about statuses are in :mod:`collector.scrape.doubts`.
"""

from collections.abc import Iterator, Sequence

from collector.config.scrape import CountedRequests
from collector.config.selector import format_matchers, matchers_in, parse_selector
from collector.ingest.status_labels import is_status_label
from collector.scrape.breakdown import CountedSeries, readable, values_of
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.statuses import EXPORTED
from fivenines_core.model.part_name import cut_out
from fivenines_core.wire.categories import Outcome

_NOT_REQUESTS = ("_sum", "_bucket", "_created", "_bytes_total", "_seconds_total", "_active_seconds_count")
CADDY_ERRORS = "caddy_http_request_errors_total"
_INCOMPLETE = {
    "traefik_service_requests_total": "lacks the 503s while no server is healthy; use traefik_entrypoint_requests_total",
    "haproxy_server_http_responses_total": "lacks HAProxy's own 503s; use haproxy_frontend_http_responses_total",
    CADDY_ERRORS: "lacks the 5xx responses of upstreams, so use caddy_http_request_duration_seconds_count with bad",
}
_REPEATED_BY = {"istio_": "reporter", "caddy_": "handler"}
"""For the metrics with each prefix, the label under whose values one request may be counted several times."""


def doubts_about_counter(
    settings: CountedRequests,
    examples: Sequence[CountedSeries],
    summed: Sequence[CountedSeries],
    declared_type: str | None,
) -> Iterator[str]:
    """Yield the doubts about a counter.

    ``examples`` are a few of its series for each status, with all their labels. ``summed`` are the sums of all series
    by status. In both, those of the setting ``errors`` have ``ERRORS_LABEL``. ``declared_type`` is from the page's ``#
    TYPE`` line.
    """
    name, _ = parse_selector(settings.total)
    if name.endswith(_NOT_REQUESTS):
        yield f"{name} is no number of requests; name a counter of them in total, or a histogram's …_count"
    elif declared_type == "gauge":  # some exporters declare their counters wrongly, so this is no error
        yield f"{name} is a gauge; unless it only ever grows, its changes are not requests, so name a counter in total"
    source_of_failures = name
    if not settings.bad:  # the failures are then in the second counter, if there is one
        source_of_failures, _ = parse_selector(settings.errors or name)
    if source_of_failures in _INCOMPLETE:
        yield f"{source_of_failures} {_INCOMPLETE[source_of_failures]}"
    of_total = [series for series in examples if ERRORS_LABEL not in series.labels]
    yield from _doubts_about_renamed_labels(settings, of_total)
    for prefix, usual_label in _REPEATED_BY.items():
        label = EXPORTED + usual_label if values_of(EXPORTED + usual_label, of_total) else usual_label
        if name.startswith(prefix) and len(values_of(label, of_total)) > 1:
            yield f"a request may be counted once for each {label}; select one {label} in total"
    if {"inbound", "outbound"} <= values_of("direction", of_total):
        yield 'calls that go out to other services are among the requests; add direction="inbound" to total'
    if name.startswith("traefik_") and any(map(_is_good_grpc_call, of_total)):
        yield (
            "failed gRPC calls count as good, because Traefik has one code for a success and a dead service; "
            'add protocol!~"grpc.*" to total, and count them at the gRPC servers or their callers'
        )
    if settings.errors:
        yield from _doubts_about_errors(settings, examples, summed)
    if settings.part:
        yield from _doubts_about_parts(settings.part, settings.part_pattern, examples)


def _is_good_grpc_call(series: CountedSeries) -> bool:
    return series.outcome is Outcome.SUCCESS and series.labels.get("protocol", "").startswith("grpc")


def _doubts_about_renamed_labels(settings: CountedRequests, examples: Sequence[CountedSeries]) -> Iterator[str]:
    """Yield a doubt for each setting that names a label such as ``job``, although the program's is ``exported_job``."""
    _, of_total = parse_selector(settings.total)
    labels_by_setting = {
        # A condition such as namespace="shop" is usually meant to choose targets.
        "total": {matcher.label for matcher in of_total if matcher.is_negative},
        "bad": {matcher.label for matcher in matchers_in(settings.bad)},
        "excluded": {matcher.label for matcher in matchers_in(settings.excluded)},
        "part": {settings.part} if settings.part else set(),
    }
    for setting, labels in labels_by_setting.items():
        for label in sorted(labels):
            own = EXPORTED + label
            if values_of(own, examples):
                yield f"{label} in {setting} is a label that Prometheus has added; for the program's own, write {own}"


def _doubts_about_errors(
    settings: CountedRequests, examples: Sequence[CountedSeries], summed: Sequence[CountedSeries]
) -> Iterator[str]:
    of_errors = [series for series in examples if ERRORS_LABEL in series.labels]
    errors = sum(series.requests for series in summed if series.labels.get(ERRORS_LABEL))
    requests = sum(series.requests for series in summed) - errors
    name, _ = parse_selector(settings.errors or "")
    if not of_errors and name != CADDY_ERRORS:  # Caddy shows its counter only from the first error on
        yield f"there is no {settings.errors}; check its spelling, unless it appears only with the first error"
    if of_errors and settings.part and not values_of(settings.part, of_errors):
        yield f"the counter in errors has no label {settings.part}, so all requests count as other; add it, or remove part"
    for matcher in parse_selector(settings.total)[1]:
        if any(
            matcher.label in series.labels and series.requests and not matcher.matches(series.labels)
            for series in of_errors
        ):
            yield f"errors has requests that total leaves out; add {format_matchers((matcher,))} to it too"
    # Without ``bad``, the errors are among the requests of ``total``. With it they are extra, and may well be more.
    if errors == requests > 0 and not settings.bad:
        yield "every request counts as failed; errors must select only the failures"
    if errors > requests and not (settings.bad and requests):
        yield "errors has counted more than total; select the same requests in both"


def _doubts_about_parts(label: str, pattern: str | None, examples: Sequence[CountedSeries]) -> Iterator[str]:
    values = sorted(values_of(label, examples))
    if is_status_label(label):
        yield f"{label} is a status, so each kind of error would be a part that is down; name a tenant or route in part"
    if not pattern or not values:
        return
    parts = {cut_out(pattern, value) for value in values}
    if not any(parts):
        yield f"part_pattern matches no {label}, such as {readable(values[0])}, so all requests count as other"
