"""Tell from OpenTelemetry's HTTP server metrics how a request ended (pure)."""

from collections.abc import Mapping

from collector.clients.http_clients import status_in
from collector.ingest.refusals import CALLER_GAVE_UP
from fivenines_core.wire.categories import Outcome

STABLE_METRIC = "http.server.request.duration"
OLDER_METRIC = "http.server.duration"
METRICS = (STABLE_METRIC, OLDER_METRIC)


def request_outcome(attributes: Mapping[str, object]) -> Outcome:
    """Return the outcome of the requests with these attributes. One without a status was never answered."""
    status = status_in(attributes)
    if status is None or status >= CALLER_GAVE_UP:
        return Outcome.SERVER_FAULT
    if status >= 400:
        return Outcome.CUSTOMER_FAULT
    # An exception may break off a response whose status has been sent already.
    return Outcome.SERVER_FAULT if attributes.get("error.type") else Outcome.SUCCESS
