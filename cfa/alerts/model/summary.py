"""Write the one-line summary of an incident about checks, and say how its services fail (pure).

An incident holds one alert for each service that fails. A summary begins with a headline, such as ``shop and blog:
HTTP 500 on 2 checks``.
"""

from collections import Counter
from collections.abc import Iterable, Sequence

from cfa.alerts.model.alert import MAX_EXAMPLES, Alert
from cfa.incidents.recovery_reasons import RECOVERY_REASONS
from cfa.messages.traffic import how_requests_fail
from cfa.phrases.failures import example_of, failure_phrase, on_request
from fivenines_core.model.faults import healthy_seconds
from fivenines_core.model.formatting import duration, join_names, percent, time_of_day
from fivenines_core.wire.incident import FailureExample, Fault, IncidentEvidence
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.scope import Scope

MAX_NAMES = 3
"""A headline names up to this many services. If there are more, it gives only their number."""
MAX_LISTED_SERVICES = 20
PARTIAL_PAUSE_SECONDS = 60.0
"""While only some probes fail, so long without a failure does not separate two faults."""


def total_counts(counts: Iterable[dict[str, int]]) -> dict[str, int]:
    """Add up counts by name, and sort them with the most frequent first."""
    total = Counter[str]()
    for by_name in counts:
        total.update(by_name)
    return {name: total[name] for name in sorted(total, key=lambda name: (-total[name], name))}


def examples_of(alerts: Sequence[Alert]) -> list[FailureExample]:
    """Return the alerts' example failures: the latest of each service, then the second latest of each, and so on."""
    by_alert = [_current_examples(alert) for alert in alerts]
    return [examples[rank] for rank in range(MAX_EXAMPLES) for examples in by_alert if rank < len(examples)]


def _current_examples(alert: Alert) -> list[FailureExample]:
    """Return the examples of the latest return, if the service flaps. Earlier ones may have had another cause."""
    since = alert.returns.since if alert.returns else NEVER
    return [example for example in alert.counts.examples if example.at >= since] or alert.counts.examples


def faults_of(alerts: Sequence[Alert]) -> tuple[Fault, ...]:
    """Return the faults of all these alerts, if one of them has had several."""
    if not any(alert.earlier_faults or len(alert.fault_log.entries) > 1 for alert in alerts):
        return ()
    return tuple(sorted((fault for alert in alerts for fault in alert.faults), key=lambda fault: fault.since))


def record_fault_of_checks(alert: Alert, checks: Alert, now: float) -> None:
    """Tell an alert's log how its ``checks`` fail. They are the alert itself, or the member of a joint alert."""
    if up_since := checks.recovered_at:
        alert.fault_log.end_checks(up_since)
        return
    since = checks.returns.since if checks.returns else checks.started_at
    pause_seconds = PARTIAL_PAUSE_SECONDS if checks.was_partial else 0.0
    alert.fault_log.follow_checks(since, how_it_fails([checks]), now, pause_seconds=pause_seconds)


def typical_failure(alerts: Sequence[Alert]) -> FailureExample | None:
    """Return the latest failure with the most frequent reason, from a check that still fails if there is one."""
    examples = examples_of(alerts)
    failing_checks = _failing_checks(alerts)
    of_failing_checks = [example for example in examples if example.check in failing_checks]
    most_frequent_first = total_counts(alert.counts.reasons for alert in alerts)
    for reason in most_frequent_first:
        if example := example_of(reason, of_failing_checks or examples):
            return example
    return None


def how_it_fails(alerts: Sequence[Alert]) -> str:
    """Return a text such as ``HTTP 500 on POST /orders``.

    If several checks fail in the same way, the text is ``HTTP 500 on 3 checks``. If they fail in different ways, it
    describes the typical failure and adds ``among other failures``.
    """
    typical = typical_failure(alerts)
    if typical is None:
        return _how_requests_fail(alerts)
    response = failure_phrase(typical.reason, [typical])  # such as "HTTP 500"
    on_which_request = on_request([typical])  # such as " on POST /orders"
    examples = examples_of(alerts)
    failing_checks = _failing_checks(alerts)
    fail_alike = {example.check for example in examples if failure_phrase(example.reason, [example]) == response}
    fail_otherwise = failing_checks - fail_alike
    # Only a few examples are kept. A check without one is not known to fail differently.
    if any(example.check in fail_otherwise for example in examples):
        return f"{response}{on_which_request}, among other failures"
    if len(failing_checks) > 1:
        return f"{response} on {len(failing_checks)} checks"
    return response + on_which_request


def _how_requests_fail(alerts: Sequence[Alert]) -> str:
    traffic = [alert.traffic for alert in alerts if alert.traffic]
    if len(traffic) == 1:
        return how_requests_fail(traffic[0])
    if traffic and all(each.has_stopped for each in traffic):
        texts = {how_requests_fail(each) for each in traffic}
        return texts.pop() if len(texts) == 1 else "good requests are missing"
    return "requests fail" if traffic else ""


def _failing_checks(alerts: Sequence[Alert]) -> set[str]:
    """Return the names of the checks that fail now."""
    checks = {key.check for alert in alerts for key in alert.targets}
    # A flapping service's checks stay among the targets after they have recovered. Such a check has examples, but none
    # from the latest return.
    with_example = {example.check for alert in alerts for example in alert.counts.examples}
    with_current_example = {example.check for example in examples_of(alerts)}
    recovered = with_example - with_current_example
    return checks - recovered


def headline(alerts: Sequence[Alert], cause: Alert | None, scope: Scope) -> str:
    """Return which services fail, where and how.

    ``cause`` is the alert of a service that the other failing services need, such as their database. If there is a
    cause, it is also the first of ``alerts``. ``scope`` says where the incident is, such as ``{"zone": "eu-1a"}``.
    """
    # An alert has a location only if that one location cannot reach the service. Such alerts are grouped by location,
    # so the first speaks for all.
    if location := alerts[0].location:
        return f"{location} cannot reach {_names(alerts)}: {how_it_fails(alerts)}"
    if cause is not None:
        followers = alerts[1:]
        verb = "fails" if len(followers) == 1 else "fail"
        return f"{cause.service}: {how_it_fails([cause])}, and {_names(followers)} {verb} with it"
    if scope.region:
        return f"{_names(alerts)} in region {scope.region}: {how_it_fails(alerts)}"
    return f"{_names(alerts)}{_place(alerts, scope)}: {how_it_fails(alerts)}"


def _place(alerts: Sequence[Alert], scope: Scope) -> str:
    """Return the zone and the address to add to the services' names, where all failures have the same."""
    addresses = set()
    for alert in alerts:
        for address in alert.counts.addresses:
            # The port is shown only if the scope names this very address, because the service may still work on
            # another port of the same host.
            host = address.rpartition(":")[0].strip("[]")
            addresses.add(address if address == scope.address else host)
    place = ""
    if scope.zone:
        place += f", {scope.zone}"
    if len(addresses) == 1:
        place += f" ({addresses.pop()})"
    return place


def _failing_since(alert: Alert) -> float:
    """Return the start of the failure that the headline describes.

    That may be later than the alert's start, for example if one tenant's requests failed before the checks did.
    """
    if alert.only_traffic:
        return max(alert.started_at, alert.only_traffic.since)
    return max(alert.started_at, alert.checks_failed_since)


def summary(
    lead: str, headlined: Sequence[Alert], recovered: Sequence[Alert], evidence: IncidentEvidence, ended_at: float
) -> str:
    """Return the headline ``lead`` with the failure ratio or the duration, and then clauses with the remaining facts.

    While the incident is open, ``headlined`` are its open alerts and ``recovered`` are its alerts that have ended. Once
    all alerts have ended, they are ``headlined``, and the duration up to ``ended_at`` replaces the failure ratio.
    """
    everything = [*headlined, *recovered]
    started_at = min(alert.started_at for alert in everything)
    is_open = headlined[0].ended_at is None  # the headlined alerts are either all open or all ended
    if is_open and headlined[0].only_traffic:
        failing_since = min(_failing_since(alert) for alert in headlined)
        clauses = [f"{lead} since {time_of_day(failing_since)}"]
    elif is_open:
        # The ratio includes the probes of the services that have recovered.
        failing_since = min(_failing_since(alert) for alert in everything)
        clauses = [f"{lead}, {percent(evidence.share)} since {time_of_day(failing_since)}"]
    else:
        outcome = "back" if headlined[0].end_reason in RECOVERY_REASONS else "closed"
        # The duration leaves out the time between separate faults, in which the services worked.
        healthy = healthy_seconds([fault for fault in faults_of(everything) if fault.since >= started_at])
        clauses = [f"{lead}, {outcome} after {duration(ended_at - started_at - healthy)}"]

    locations = join_names(sorted({name for alert in everything for name in alert.counts.locations}))
    if all(alert.only_traffic and alert.only_traffic.has_stopped for alert in everything):
        clauses.append("missing requests cost no downtime")
    elif any(alert.only_traffic for alert in everything):
        clauses.append(f"{evidence.failures:,} of {evidence.attempts:,} requests")
    else:
        clauses.append(f"{evidence.failures:,} of {evidence.attempts:,} attempts by canaries in {locations}")
    if len(headlined) > MAX_NAMES:
        listed = ", ".join(alert.service for alert in headlined[:MAX_LISTED_SERVICES])
        ellipsis = " …" if len(headlined) > MAX_LISTED_SERVICES else ""
        clauses.append(f"services {listed}{ellipsis}")
    if recovered:
        clauses.append(f"no longer failing: {_names(recovered)}")
    # An alert's note is a remark for the message. A remark that several alerts share is added only once.
    clauses += dict.fromkeys(alert.note for alert in headlined if alert.note)
    return "; ".join(clauses)


def _names(alerts: Sequence[Alert]) -> str:
    if len(alerts) > MAX_NAMES:
        return f"{len(alerts)} services"
    return join_names(alert.service for alert in alerts)
