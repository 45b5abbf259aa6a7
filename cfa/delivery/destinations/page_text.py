"""Render a notification as plain text, with everything that the person on call needs in the first ten lines (pure).

The text is a headline followed by labelled lines: what fails, since when, how much, where, and what to do next. All
destinations use it, and add their own framing. An incident's scope is the location of the failure, such as a zone or a
service. Its finding is the kind of failure, such as ``outage`` or ``slow``.
"""

import datetime as dt
from collections.abc import Iterator

from cfa.detectors.store.finding import FINDING_TEXTS
from cfa.incidents.incident import FailureExample, Incident, RecoveryEvidence
from cfa.incidents.notification import REMINDER, Notification
from fivenines_core.model.formatting import percent

_HEADINGS = {"trigger": "PAGE", "update": "UPDATE", "resolve": "RESOLVED", "ticket": "TICKET"}
_LABEL_WIDTH = 13
MAX_LISTED_SERVICES = 10

MAX_YEARS = 1e9
"""An event rarer than once in this many years is described without a number."""

NEXT_STEPS: tuple[tuple[str, str], ...] = (
    ("task", "see the alarm engine's log for what was raised, and report it; pages go out meanwhile"),
    ("fire_drill", "look at that destination's state and at 'fivenines drill page'; real pages would be as late"),
    ("destination", "look at the destination's own state and at its key or token; pages go to the others meanwhile"),
    ("observer_zone", "look at the canaries and the network of that zone first; the store answers everybody else"),
    ("observer", "look at that canary host first; the store answers everybody else"),
    ("partition", "look at the partition's leader and replicas; move the leader if one replica is sick"),
    ("version", "roll this version back, or stop its deployment: other versions answer well"),
    ("from", "look at the network between the routers of that zone and the node; others reach it"),
    ("node", "take the node out of service; its replicas are rebuilt elsewhere"),
    ("router", "take the router out of DNS, then look at its log"),
    ("table", "look at the table's last changes, capacity and replication groups"),
    ("service", "look at what was deployed or configured for it last, and at what it needs: its log will name it"),
    ("zone", "shift traffic away from the zone, then find out why; leaders move by themselves"),
    ("endpoint", "check DNS, certificate and load balancer of the endpoint; send customers to another endpoint"),
    ("operation", "look at what was deployed or configured for this operation alone; the others answer well"),
    ("region", "stop what is being deployed; look at what all zones share: DNS, identity, metadata"),
)
"""The suggested first step, by scope key, most specific first. The first match wins."""

_REASON_STEPS: tuple[tuple[str, str], ...] = (
    ("dns_", "the name does not resolve: check the endpoint's DNS records and servers"),
    ("replica_stale", "check the other region and its canaries, then replication; reads here miss its recent writes"),
    ("certificate_expires_soon", "renew the certificate; until it ends customers are served"),
    ("certificate_", "the certificate is refused: renew or roll back the endpoint's certificate"),
    ("tls_", "the TLS handshake fails: check the endpoint's certificate and ciphers"),
    (
        "unexpected_status",
        "it is reached and answers with an error: look at its log and its last deployment, not at DNS or network",
    ),
    ("json_mismatch", "it answers, but something else than expected: look at its last deployment and at its data"),
    ("body_mismatch", "it answers, but something else than expected: look at its last deployment and at its data"),
)


def utc(at: float) -> str:
    """Format epoch seconds like ``2026-11-23 09:00:02Z``."""
    return dt.datetime.fromtimestamp(at, tz=dt.UTC).strftime("%Y-%m-%d %H:%M:%SZ")


def rarity(years: float) -> str:
    """Format a frequency like ``once in 3,000 years``, with two significant digits and the most readable unit."""
    if years >= MAX_YEARS:
        return "less often than once in a thousand million years"
    for unit, length in (("years", 1.0), ("days", 1 / 365.25), ("hours", 1 / 8766)):
        if years >= 2 * length or unit == "hours":
            count = years / length
            digits = max(0, len(str(int(count))) - 2)
            shown = max(1, round(count / 10**digits) * 10**digits)
            return f"once in {shown:,} {unit}" if shown > 1 else f"once in an {unit[:-1]}"
    return "often"


def describe_scope(scope: dict[str, str]) -> str:
    """Format a scope like ``zone az1, endpoint fips``."""
    return ", ".join(f"{key.replace('_', ' ')} {value}" for key, value in scope.items()) or "scope unknown"


def heading(notification: Notification) -> str:
    """Return the label for the kind of message, such as ``PAGE``, ``RESOLVED`` or ``TICKET OVER``."""
    incident = notification.incident
    label = "FOLDED" if incident.folded_into and notification.notify == "resolve" else _HEADINGS[notification.notify]
    label = "REMINDER" if notification.reason == REMINDER else label
    label = f"{label} OVER" if notification.notify == "ticket" and notification.is_end else label
    return f"TEST {label}" if incident.is_test else label


def headline(notification: Notification) -> str:
    """Return the first line of the page, which is unique to this notification."""
    incident = notification.incident
    uses_summary = incident.is_about_services or incident.finding == "slow"
    subject = incident.summary.partition(";")[0] if uses_summary else describe_scope(incident.scope)
    return f"{heading(notification)} {subject} · {utc(notification.at)} · {notification.key}"


def page_text(notification: Notification, console_url: str) -> str:
    """Return the full text: the headline, the lines of :func:`labelled_lines`, links, and details of the failures."""
    incident = notification.incident
    url = console_url.rstrip("/")
    lines = (*labelled_lines(incident, notification.reason), ("Links", f"{url}/incidents/{incident.id}  {url}/"))
    body = [f"{label:<{_LABEL_WIDTH}}{text}" for label, text in lines]
    return "\n".join(
        [headline(notification), *body, *([] if incident.title else _detail_lines(incident, notification))]
    )


def labelled_lines(incident: Incident, reason: str) -> tuple[tuple[str, str], ...]:
    """Return the label and text of each main line of a page. ``reason`` explains the incident's last change."""
    if incident.title:
        return tuple(_check_lines(incident, reason))
    return (
        ("What", _describe_failure(incident)),
        ("Since", _describe_times(incident)),
        ("How much", _describe_impact(incident)),
        (
            "How sure",
            _describe_confidence(incident) if incident.recovery is None else _describe_recovery(incident.recovery),
        ),
        ("Where", _describe_blast_radius(incident)),
        ("Witnesses", _describe_observers(incident)),
        ("Servers say", f"{incident.servers.verdict}: {incident.servers.detail or 'nothing more'}"),
        ("Do next", _describe_next_step(incident, reason)),
    )


def _check_lines(incident: Incident, reason: str) -> Iterator[tuple[str, str]]:
    """Yield the lines of an incident about checks. Its headline has already said what fails."""
    if len(incident.affected) > 1:
        for number, part in enumerate(incident.affected[:MAX_LISTED_SERVICES]):
            yield (
                "" if number else "Services",
                f"{part.service}: {'recovered' if part.state == 'recovered' else part.summary}",
            )
        if more := incident.services[MAX_LISTED_SERVICES:]:
            yield ("", f"and {_join_names(more, limit=100)}")
    if incident.examples:
        yield ("What", _describe_example(incident.examples[0]))
    yield ("Since", utc(incident.first_failure_at))
    evidence, hosts = incident.evidence, _join_names(incident.witnesses.bad)
    yield ("How much", f"{evidence.failures:,} of {evidence.attempts:,} attempts failed, from {hosts}")
    yield ("Budget", f"{percent(evidence.budget_burned)} of the 30-day error budget burned")
    yield from (("Note", part.note) for part in incident.affected[:MAX_LISTED_SERVICES] if part.note)
    yield ("Do next", _describe_next_step(incident, reason))


def _describe_next_step(incident: Incident, reason: str) -> str:
    if incident.folded_into:
        return f"it is NOT over: it is a part of {incident.folded_into}, which goes on; look there"
    if incident.state != "open":
        return f"nothing; it ended ({reason})"
    if incident.is_test:
        return "nothing is wrong; acknowledge it as you would a real page, or let it end by itself"
    acknowledged = f"{incident.acknowledged_by} has taken it; " if incident.acknowledged_by else ""
    return f"{acknowledged}{next_step(incident)}"


def next_step(incident: Incident) -> str:
    """Return the suggested first step, from the most frequent failure reason or else from finding and scope."""
    if incident.next_steps:
        return incident.next_steps[0]
    top_reason = max(incident.reasons, key=lambda reason: (incident.reasons[reason], reason), default="")
    for prefix, step in _REASON_STEPS:
        if top_reason.startswith(prefix):
            return step
    finding_step = FINDING_TEXTS[incident.finding].step
    if finding_step and not finding_step.endswith("; "):
        return finding_step
    scope_steps = (step for key, step in NEXT_STEPS if key in incident.scope)
    return finding_step + next(scope_steps, "open the console and look at the matrix")


def _describe_failure(incident: Incident) -> str:
    if not incident.operations:
        return incident.summary
    if incident.is_about_services:
        return "; ".join(
            [*dict.fromkeys(_describe_example(example) for example in incident.examples[:3]), incident.summary]
        )
    wording = FINDING_TEXTS[incident.finding]
    if not incident.evidence.attempts:
        return f"{wording.name}: {wording.means}. {incident.summary}"
    connection = f" on {incident.connection} connections only" if incident.connection else ""
    affected = (
        "" if incident.finding == "slow" else f"{' and '.join(f'{s}s' for s in incident.operations)} fail{connection}; "
    )
    return f"{wording.name}: {affected}{wording.means}. {incident.summary}"


def _describe_example(example: FailureExample) -> str:
    """Describe a failed attempt: ``status 500, expected 200 from POST https://shop.example/orders at 10.0.1.5:443``."""
    at = f" at {example.address}" if example.address else ""
    return f"{example.detail or example.reason.replace('_', ' ')} from {example.asked or example.endpoint}{at}"


def _describe_times(incident: Incident) -> str:
    since = (
        f"{utc(incident.first_failure_at)} ({FINDING_TEXTS[incident.finding].begun}); judged {utc(incident.opened_at)}"
    )
    if incident.closed_at is None:
        return since
    return f"{since}; over {utc(incident.closed_at)} after {incident.closed_at - incident.first_failure_at:.0f} s"


def _describe_impact(incident: Incident) -> str:
    evidence = incident.evidence
    if not evidence.attempts:
        return "not counted"
    unit = "requests" if incident.side == "server" else "attempts"
    failed = "were slow" if incident.finding == "slow" else "failed"
    return (
        f"{evidence.failures:,} of {evidence.attempts:,} {unit} {failed}: {percent(evidence.share)} (between {percent(evidence.share_low)} and "
        f"{percent(evidence.share_high)}); {percent(evidence.budget_burned)} of the 30-day error budget burned"
    )


def _describe_confidence(incident: Incident) -> str:
    evidence = incident.evidence
    if not evidence.log_threshold:
        return "certain: it is what was measured, not an estimate"
    return (
        f"a fleet exactly at its objective would show this {rarity(evidence.would_happen_once_in_years)} "
        f"(evidence {evidence.log_evidence:.1f}, pages from {evidence.log_threshold:.1f} nats on)"
    )


def _describe_recovery(recovery: RecoveryEvidence) -> str:
    return (
        f"{recovery.successes} successes by {len(recovery.hosts)} witnesses in {recovery.quiet_seconds:.0f} s and no failure since "
        f"{utc(recovery.last_failure_at)}; at most {recovery.share_at_most * 100:.2g} % can still fail (95 %)"
    )


def _describe_blast_radius(incident: Incident) -> str:
    radius = incident.blast_radius
    if incident.is_about_services:
        display_keys = {"endpoint": "check", "router": "address"}
        scope = describe_scope({display_keys.get(key, key): value for key, value in incident.scope.items()})
        return f"{scope}; checks {_join_names(radius.endpoints)}; services {_join_names(radius.tables)}"
    parts = [
        f"{name} {_join_names(values)}"
        for name, values in (
            ("endpoints", radius.endpoints),
            ("operations", radius.operations),
            ("tables", radius.tables),
        )
        if values and not set(values) <= set(incident.scope.values())
    ]
    parts += [f"{radius.partitions} partitions"] if radius.partitions else []
    parts += [f"{percent(radius.share_of_region)} of what is asked of the region"] if radius.share_of_region else []
    return "; ".join([describe_scope(incident.scope), *parts])


def _describe_observers(incident: Incident) -> str:
    observers = incident.witnesses
    if not (observers.bad or observers.good or observers.recused):
        return "no canary tells of it"
    return f"seen by {_join_names(observers.bad)}; not seen by {_join_names(observers.good)}; not believed: {_join_names(observers.recused)}"


def _detail_lines(incident: Incident, notification: Notification) -> list[str]:
    reasons = sorted(incident.reasons.items(), key=lambda item: (-item[1], item[0]))[:8]
    reason_counts = ", ".join(f"{reason} ×{count}" for reason, count in reasons) or "-"
    examples = [
        f"  {utc(example.at)} {example.host} {example.endpoint} {example.operation} {example.reason} {example.request_id or ''}".rstrip()
        for example in incident.examples[:3]
    ]
    return [f"{'How':<{_LABEL_WIDTH}}{reason_counts}", f"{'Why told':<{_LABEL_WIDTH}}{notification.reason}", *examples]


def _join_names(names: tuple[str, ...], limit: int = 6) -> str:
    shown = ", ".join(names[:limit]) or "none"
    return f"{shown} and {len(names) - limit} more" if len(names) > limit else shown
