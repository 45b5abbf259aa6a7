"""The explanatory notes at the end of the report, which state how availability is counted (pure)."""

_SLA_NOTE = (
    "SLA view: for each five-minute interval (UTC), 1 − errors/requests, where errors are answers with 500 or 503 and "
    "requests are all that the service answered, throttles and customers' mistakes included; an interval without requests "
    "is 100 %; the figure is the mean over all intervals of the period. By the letter of the SLA a name that does not "
    "resolve is 100 % available; in the customer view it is not."
)
_GENERAL_NOTES: tuple[str, ...] = (
    (
        "Customer view: good/(good + bad) of attempts by count; timeouts, refused connections, DNS and TLS failures are bad. "
        "Only what was seen is judged: time in which nobody looked is neither good nor bad, and coverage says how much that was."
    ),
    (
        "Request availability: the same of answered requests alone; servers know no others. Both have a 95 % Jeffreys interval, "
        "and throttles and customers' mistakes count in neither."
    ),
    (
        "Vantages stand side by side and are never added: the servers' figure is counted at the routers, the canaries' and "
        "customers' at the client, one attempt each; an SDK's retry is a further request. Calls, retries and all, are figures of "
        "their own beside the attempts: what the attempts failed and the calls did not, retries have masked."
    ),
    (
        "A canary host that recused itself is not believed: its rows are left out of every figure. Canaries count as errors "
        "every answer that a good request should not get, also a 4xx."
    ),
    "“Not enough evidence” means that this many requests cannot tell whether the objective was met; it is not a pass.",
    "Error budget left: 1 − failed / (requests × (1 − promise)), over the 30 days up to the end of the period.",
    "The slowest hour has the highest mean time of good answers. Times are the upper bounds of a histogram's buckets.",
    "On a service's page an incident lasts from its first failure to its last. In this annex it lasts until it was closed.",
)


def accounting_notes(sla: str | None) -> tuple[str, ...]:
    """Return the report's closing notes, with the note on the SLA view if ``sla`` names an agreement."""
    return (_SLA_NOTE, *_GENERAL_NOTES) if sla else _GENERAL_NOTES
