"""Build the section "Evidence" of an incident's page: statistics, observers, servers and failed attempts (pure).

An incident's observers (the field ``witnesses``) are the canary hosts, customers and servers that report on it.
"""

from dataclasses import dataclass

from dashboards.console import wording
from dashboards.console.incident_page import request_of, result_of
from dashboards.console.incident_traffic import traffic_findings
from fivenines_core.model.formatting import plural
from fivenines_core.model.reasons import phrase_of
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.incident import FailureExample

REASONS_MAX = 12
ATTEMPTS_MAX = 50
FINDINGS = {
    "outage": "Outage: clients and servers both count failures",
    "gray_failure": "Gray failure: clients fail while the servers report no errors",
    "never_arrived": "Requests fail before they reach a server",
    "correctness": "Responses arrive, but they are wrong",
    "masked_by_retries": "Requests fail, but succeed when customers retry them",
    "not_covered": "Customers' requests fail where no canary probes",
    "slow": "Responses are slower than the objective",
    "monitoring_blind": "No results arrive, so the state of the services is unknown",
    "service_idle": "The service had no requests when it became unreadable",
    "canaries_in_trouble": "Only one location sees the failures",
    "durability": "Stored data is at risk; no requests fail yet",
}
"""The combined diagnosis from canaries, customers and servers. Other findings are inconclusive."""
SERVER_VERDICTS = {"silent": "They do not respond", "bad": "They count errors too", "ok": "They report no errors"}


@dataclass(frozen=True, slots=True)
class ReasonBar:
    """One failure reason with its count, and its ``ratio`` of all failures."""

    phrase: str
    count: str
    ratio: float


@dataclass(frozen=True, slots=True)
class Evidence:
    """The section's contents: labelled facts, the failure reasons by frequency, and attempts with request and result."""

    facts: tuple[tuple[str, str], ...]
    reasons: tuple[ReasonBar, ...]
    attempts: tuple[tuple[FailureExample, str, str], ...]


def build(incident: Incident) -> Evidence:
    """Build the section, leaving out what is not known."""
    observers, servers = incident.witnesses, incident.servers
    verdict = SERVER_VERDICTS.get(servers.verdict)
    diagnosis = list(traffic_findings(incident)) or [("Diagnosis", FINDINGS.get(incident.finding, ""))]
    facts = (
        *diagnosis,
        ("Connections", f"only {incident.connection} ones fail" if incident.connection else ""),
        ("Failing from", wording.listing(observers.bad or incident.evidence.hosts)),
        ("Healthy from", wording.listing(observers.good)),
        ("Not trusted", wording.listing(observers.untrusted)),
        ("Servers", (servers.detail or verdict) if verdict else ""),
        *_extent(incident),
        ("Failure ratio", _interval(incident)),
        ("Confidence", _confidence(incident)),
        ("Recovery", _recovery(incident)),
        ("Rule", wording.phrase(incident.reason)),
        ("Incident", incident.id),
    )
    return Evidence(
        facts=tuple((name, value) for name, value in facts if value not in ("", wording.NOTHING)),
        reasons=_reason_bars(incident),
        attempts=tuple(
            (example, request_of(example), result_of(example)) for example in incident.failed_requests[:ATTEMPTS_MAX]
        ),
    )


def _extent(incident: Incident) -> tuple[tuple[str, str], ...]:
    """Name the affected checks, or a database's endpoints, operations, tables and partitions."""
    radius = incident.blast_radius
    if incident.is_about_checks:
        return (("Checks", wording.listing(radius.checks)),)
    return (
        ("Endpoints", wording.listing(radius.checks)),
        ("Operations", wording.listing([wording.operation(name) for name in radius.operations])),
        ("Tables", wording.listing(radius.resources)),
        ("Partitions", wording.whole(radius.partitions) if radius.partitions else ""),
        (
            "Traffic",
            f"{wording.failed_percent(radius.share_of_region)} of the region's" if radius.share_of_region else "",
        ),
    )


def _interval(incident: Incident) -> str:
    """State the failed requests, with the confidence interval of their ratio. Empty if there is no interval."""
    evidence = incident.evidence
    if not evidence.attempts or not evidence.share_high:
        return ""
    low, high = wording.failed_percent(evidence.share_low), wording.failed_percent(evidence.share_high)
    return (
        f"{wording.whole(evidence.failures)} of {plural(evidence.attempts, 'request')}: {low} to {high} (95 % interval)"
    )


def _confidence(incident: Incident) -> str:
    """State how improbable the failures would be if the objective were met. Empty if no statistical test was used."""
    evidence = incident.evidence
    if not evidence.log_threshold:
        return ""
    score = f"score {evidence.log_evidence:.1f}, alarm threshold {evidence.log_threshold:.1f}"
    rarity = wording.rarity(evidence.would_happen_once_in_years)
    return f"by chance alone {rarity} ({score})" if rarity else score


def _recovery(incident: Incident) -> str:
    """Describe the evidence of recovery. Empty if the incident is still open, or no successes bound its failures."""
    recovery = incident.recovery
    if recovery is None or recovery.share_at_most == 1:
        return ""
    successes = plural(recovery.successes, "success", "successes")
    text = f"{successes} from {plural(len(recovery.hosts), 'observer')} in the {wording.duration(recovery.quiet_seconds)} after the last failure"
    return f"{text}; at most {wording.failed_percent(recovery.share_at_most)} can still fail (95 % bound)"


def _reason_bars(incident: Incident) -> tuple[ReasonBar, ...]:
    total = sum(incident.reasons.values()) or 1
    ordered = sorted(incident.reasons.items(), key=lambda item: (-item[1], item[0]))
    return tuple(
        ReasonBar(phrase_of(reason), wording.whole(count), count / total) for reason, count in ordered[:REASONS_MAX]
    )
