"""Turn an incident into the display values of its summary card and its detail page in the console (pure).

An incident's scope is the thing that fails, such as a zone or a service. Its observers (the field ``witnesses``) are
the canary hosts, customers and servers that report on it. Its field ``told`` lists the destinations that were notified.
"""

import glob
import re
from dataclasses import dataclass

from dashboards.console import advice, wording
from dashboards.console.payloads import ExampleAttempt, Incident, TimelineEvent, service_title

PHASES = (
    ("dns_", "name lookup"),
    ("connect_", "connecting"),
    (("certificate_", "tls_"), "TLS handshake"),
    (("deadline", "connection_"), "waiting for the answer"),
)
"""The phase in which an attempt failed, by reason prefix (``docs/reference/reasons.md``); otherwise the response."""
STATISTICS_SUFFIX = re.compile(r", [^,]*% since .*|: \d+ of \d+ requests .*| since \d\d:\d\d:\d\d UTC$")
FINDINGS = {
    "outage": "outage: clients fail and the servers fail requests, too",
    "gray_failure": "gray failure: clients fail while the servers call themselves well",
    "never_arrived": "requests never arrive: clients fail before any server has their request",
    "correctness": "wrong answers: requests are answered, but wrongly",
    "masked_by_retries": "hidden from customers: requests fail, and succeed when they are tried again",
    "not_covered": "customers hurt where no canary asks: their requests fail",
    "slow": "slow: answers come, but later than promised",
    "monitoring_blind": "monitoring down: no canary is heard, nobody knows what customers get",
    "canaries_in_trouble": "canaries in trouble: only witnesses of one place see it",
    "durability": "durability at risk: nobody is hurt yet, but what is stored is in danger",
}
"""Descriptions of findings, the combined diagnosis from canaries, customers and servers. Others are inconclusive."""
SERVER_VERDICT_TEXTS = {
    "silent": "The servers are silent",
    "bad": "The servers count errors too",
    "ok": "The servers are well by their own account",
    "unknown": "Nothing is known from the servers",
    "": "Nothing is known from the servers",
}


@dataclass(frozen=True, slots=True)
class Fact:
    """One key fact on a card: a heading (``question``), a value in large type (``answer``) and supporting detail."""

    question: str
    answer: str
    support: str


@dataclass(frozen=True, slots=True)
class ReasonBar:
    """One failure reason with its count. ``width`` is its percentage of all failures, for the bar."""

    name: str
    count: str
    width: int


@dataclass(frozen=True, slots=True)
class AttemptRow:
    """One failed attempt, as a table row."""

    at: str
    iso: str
    host: str
    what: str
    reason: str
    request_id: str


@dataclass(frozen=True, slots=True)
class TimelineRow:
    """One row of the incident's timeline. ``since`` is the time since the first failure."""

    at: str
    iso: str
    since: str
    event: str
    detail: str
    note: str = ""


@dataclass(frozen=True, slots=True)
class IncidentCard:
    """An incident's summary card.

    ``mood`` selects the colour: ``hurt`` (paging), ``warn`` (open), ``well`` (recovered) or ``blind`` (closed without
    proof of recovery).
    """

    id: str
    mood: str
    severity: str
    state: str
    title: str
    summary: str
    brief: str
    """The start time and the failure ratio, in one line."""
    facts: tuple[Fact, ...]
    chips: tuple[str, ...] = ()
    is_muted: bool = False
    """True if the incident was muted and never paged."""


@dataclass(frozen=True, slots=True)
class IncidentDetail:
    """The contents of an incident's page.

    * ``came_back``: the request and result of a typical failed attempt.
    * ``sure``: the statistical confidence that the incident is real.
    * ``related``: other incidents, each with its relation to this one.
    * ``recovery``: the evidence that the incident is over.
    * ``bad``, ``good``: the observers that saw failures, and those that saw none.
    * ``recused``: the observers that are not trusted, because they failed their own health checks.
    * ``servers``, ``servers_detail``: a description of what the servers' own metrics show.
    * ``shares``: the failure reasons, by frequency.
    * ``shots``: examples of failed attempts.
    * ``moments``: the timeline.
    * ``blast``: the affected endpoints, operations, tables and partitions.
    """

    card: IncidentCard
    came_back: tuple[tuple[str, str], ...]
    sure: Fact
    related: tuple[tuple[str, str], ...]
    recovery: str
    next_steps: tuple[str, ...]
    bad: str
    good: str
    recused: str
    servers: str
    servers_detail: str
    shares: tuple[ReasonBar, ...]
    shots: tuple[AttemptRow, ...]
    moments: tuple[TimelineRow, ...]
    blast: tuple[tuple[str, str], ...]


def card(incident: Incident, now: float) -> IncidentCard:
    """Build an incident's card: what fails, since when, how much, and who was notified."""
    is_open = incident.state == "open"
    closed_mood = "blind" if incident.may_still_fail else "well"
    mood = closed_mood if not is_open else "hurt" if incident.severity == "page" else "warn"
    title = service_title(incident)
    return IncidentCard(
        id=incident.id,
        mood=mood,
        severity="blip" if incident.is_blip else incident.severity,
        state=incident.state if is_open else "over",
        title=headline(incident),
        brief=_brief(incident, now),
        summary=incident.summary.removeprefix(f"{title}; "),
        facts=(
            _start_fact(incident, now),
            _failure_ratio_fact(incident),
            _impact_fact(incident),
            _notified_fact(incident),
        ),
        chips=_chips(incident),
        is_muted=bool(incident.muted_by) and incident.paged_at is None,
    )


def headline(incident: Incident) -> str:
    """Return the incident's title: what is affected and how it fails, without statistics."""
    if incident.title:
        return incident.title
    if title := service_title(incident):
        return STATISTICS_SUFFIX.sub("", title)
    scope_text = wording.capital(wording.scope(incident.scope))
    symptom = FINDINGS.get(incident.finding, "").partition(":")[0]
    if incident.category == "availability":
        symptom = wording.failure(incident.main_reason) or symptom
    elif not symptom:
        return incident.summary.partition(";")[0] or scope_text
    return f"{scope_text}: {symptom}" if symptom else scope_text


def silence_scope(incident: Incident) -> dict[str, str]:
    """Return the patterns that match exactly the incident's scope. Empty if it cannot be silenced."""
    return {key: glob.escape(name) for key, name in incident.scope.items() if key not in ("tables", "destination")}


def _brief(incident: Incident, now: float) -> str:
    first = incident.first_failure_at or incident.opened_at
    parts = [wording.capital(wording.since(first, now))] if first else []
    if incident.evidence.attempts:
        verb = "are slow" if incident.category == "latency" else "fail"
        parts.append(f"{_failure_ratio_fact(incident).answer} of these requests {verb}")
    return " · ".join([*parts, *_chips(incident)])


def _notified_fact(incident: Incident) -> Fact:
    """Return the fact that lists the destinations which have accepted the notification, and those still pending."""
    if not incident.told:
        reason = "it is muted" if incident.muted_by else notification_summary(incident).partition(": ")[2]
        return Fact("Notified", wording.NOTHING if incident.told is None else "Nobody", reason)
    reached = [name for name, at in incident.told.items() if at is not None]
    waiting = [name for name in incident.told if name not in reached]
    support = f"not delivered yet to {wording.listing(waiting)}" if waiting else "delivered"
    return Fact("Notified", wording.listing(reached) if reached else "Nobody yet", support)


def _example_fields(incident: Incident) -> tuple[tuple[str, str], ...]:
    """Describe a typical failed attempt as (name, value) pairs."""
    example = incident.main_example
    if example is None:
        return ()
    lines = (
        ("Request", example.asked or _attempt_row(example).what),
        ("Address", example.address),
        ("Phase", next((phase for prefix, phase in PHASES if example.reason.startswith(prefix)), "answer")),
        ("Result", f"HTTP {example.status}" if example.status else wording.failure(example.reason)),
        ("Detail", example.detail),
        ("Time", wording.stamp(example.at)),
    )
    return tuple((name, value) for name, value in lines if value)


def _chips(incident: Incident) -> tuple[str, ...]:
    """Return the card's status badges: acknowledged, muted, explained by another incident, reopened."""
    chips = []
    if incident.state == "open":
        acknowledger = incident.acknowledged_by
        chips += [f"acknowledged by {acknowledger}, {wording.clock(incident.acknowledged_at)}"] if acknowledger else []
        chips += ["not acknowledged"] if not acknowledger and incident.paged_at is not None else []
    mutes = [name for name in incident.muted_by if name not in _explaining_incidents(incident)]
    chips += [f"muted by {', '.join(mutes)}"] if mutes else []
    chips += ["no page of its own: another incident explains it"] if _explaining_incidents(incident) else []
    chips += [f"opened again {wording.plural(len(incident.earlier), 'time')}"] if incident.earlier else []
    return tuple(chips)


def notification_summary(incident: Incident) -> str:
    """List the destinations that were notified.

    Return "" if they are unknown, or if no notification is due because the incident is muted or has severity ``watch``.
    """
    if incident.told:
        late = " (has not taken it yet)"
        return f"told to {', '.join(name + (late if at is None else '') for name, at in incident.told.items())}"
    if incident.told is None or incident.severity == "watch" or incident.muted_by:
        return ""
    return f"told to nobody: no destination takes {incident.severity}s"


def _explaining_incidents(incident: Incident) -> list[str]:
    """Return the paged incidents that explain this one. Other ids in ``muted_by`` are silences or maintenance."""
    return [name for name in incident.muted_by if name.startswith("i-")]


def _recovery_text(incident: Incident) -> str:
    """Describe the evidence of recovery. Empty if the incident is still open, or ended without any success."""
    recovery = incident.recovery
    if recovery is None or not recovery.successes:
        return ""
    bound = (
        ""
        if recovery.share_at_most is None
        else f"; at most {wording.small_percent(recovery.share_at_most)} can still fail (95 %)"
    )
    successes = f"{wording.plural(recovery.successes, 'success', 'successes')} by {wording.plural(len(recovery.hosts), 'witness', 'witnesses')}"
    return f"{successes} in {wording.duration(recovery.quiet_seconds)} since the last failure{bound}."


def _related(incident: Incident) -> tuple[tuple[str, str], ...]:
    """Return the related incidents as (relation, id) pairs."""
    into = [("Part of", incident.folded_into)] if incident.folded_into else []
    explained = [("Explained by", name) for name in _explaining_incidents(incident)]
    return (*into, *explained, *(("Took over", child) for child in incident.children))


def build_detail(incident: Incident, now: float) -> IncidentDetail:
    """Build the incident's page, in the order in which an on-call engineer needs the information."""
    servers = incident.servers
    return IncidentDetail(
        card=card(incident, now),
        came_back=_example_fields(incident),
        sure=_confidence_fact(incident),
        related=_related(incident),
        recovery=_recovery_text(incident),
        next_steps=tuple(incident.next_steps) or advice.first_steps(incident),
        bad=wording.listing(incident.witnesses.bad or incident.evidence.hosts),
        good=wording.listing(incident.witnesses.good),
        recused=wording.listing(incident.witnesses.recused),
        servers=SERVER_VERDICT_TEXTS.get(servers.verdict, wording.phrase(servers.verdict).capitalize()),
        servers_detail=servers.detail,
        shares=_reason_bars(incident.reasons),
        shots=tuple(_attempt_row(example) for example in incident.examples[:50]),
        moments=tuple(_timeline_row(event, incident.first_failure_at) for event in incident.timeline),
        blast=_blast_radius_fields(incident),
    )


def _impact_fact(incident: Incident) -> Fact:
    """Return the fact that names the affected services or operations."""
    operations = wording.listing([f"{wording.operation(name)}s" for name in incident.operations])
    connection_note = f"on {incident.connection} connections only" if incident.connection else ""
    side_texts = {
        "client": "seen by clients only",
        "server": "seen by servers only",
        "both": "seen by clients and servers",
    }
    has_server_verdict = incident.servers.verdict != "unknown"
    diagnosis = FINDINGS.get(incident.finding) or (side_texts.get(incident.side, "") if has_server_verdict else "")
    support = "; ".join(part for part in (*_affected_callers(incident), diagnosis, connection_note) if part)
    affected = operations if incident.operations else "the monitoring" if incident.finding == "monitoring_blind" else ""
    services = wording.listing(incident.services or incident.blast_radius.tables) if service_title(incident) else ""
    return Fact("What is hurt", services or wording.capital(affected) or wording.NOTHING, support)


def _affected_callers(incident: Incident) -> list[str]:
    """Describe which requests are affected, and how many observers see failures."""
    router_or_zone = incident.scope.get("router") or incident.scope.get("zone")
    bad, good = len(incident.witnesses.bad), len(incident.witnesses.good)
    callers = (
        f"for requests served by {router_or_zone}" if router_or_zone else "for callers at every place that is watched"
    )
    parts = (
        [callers]
        if incident.evidence.attempts
        and (router_or_zone or (incident.examples and not good and service_title(incident)))
        else []
    )
    return parts + ([f"seen by {bad} of {wording.plural(bad + good, 'observer')}"] if bad else [])


def _start_fact(incident: Incident, now: float) -> Fact:
    """Return the fact with the start time, the duration and the time to detection."""
    first = incident.first_failure_at if incident.first_failure_at is not None else incident.opened_at
    if first is None:
        return Fact("Since", wording.NOTHING, "")
    if incident.closed_at is not None:
        support = f"lasted {wording.duration(incident.closed_at - first)}"
        support += f"; {wording.phrase(incident.closed_reason)}" if incident.closed_reason else ""
        return Fact("From", wording.stamp(first), support)
    paged = "" if incident.paged_at is None else f", detected after {wording.duration(incident.paged_at - first)}"
    return Fact("Since", wording.clock(first), f"UTC; {wording.duration(now - first)} now{paged}")


def _failure_ratio_fact(incident: Incident) -> Fact:
    """Return the fact with the failure ratio and the error budget spent."""
    evidence = incident.evidence
    if not evidence.attempts:
        return Fact("How much", wording.NOTHING, "not a matter of single attempts")
    ratio = wording.small_percent(
        evidence.share if evidence.share is not None else evidence.failures / evidence.attempts
    )
    between = ""
    if evidence.share_low is not None and evidence.share_high is not None:
        low, high = wording.small_percent(evidence.share_low), wording.small_percent(evidence.share_high)
        between = f" (likely between {low} and {high})"
    burned = ""
    if evidence.budget_burned is not None:
        burned = f"; {wording.small_percent(evidence.budget_burned)} of a full month's budget"
    counts = f"{wording.whole(evidence.failures)} of {wording.plural(evidence.attempts, 'attempt')}"
    return Fact(
        "How much is slow" if incident.category == "latency" else "How much fails", ratio, f"{counts}{between}{burned}"
    )


def _confidence_fact(incident: Incident) -> Fact:
    """Return the fact that states how improbable the failures would be if the service were healthy."""
    evidence = incident.evidence
    if not evidence.log_threshold:
        return Fact("How sure", "Certain", "it is what was measured, not an estimate")
    rarity = wording.rarity(evidence.would_happen_once_in_years)
    support = ""
    if evidence.log_evidence is not None and evidence.log_threshold is not None:
        support = f"evidence {evidence.log_evidence:.1f}, alarm at {evidence.log_threshold:.1f} (log)"
    if not rarity:
        is_beyond_threshold = (evidence.log_evidence or 0) >= (evidence.log_threshold or float("inf"))
        return Fact("How sure", "Beyond the threshold" if is_beyond_threshold else "Below the threshold", support)
    return Fact("How sure", wording.capital(rarity), f"by chance alone; {support}".rstrip("; "))


def _reason_bars(reasons: dict[str, int]) -> tuple[ReasonBar, ...]:
    """Return bars for the 12 most frequent failure reasons, in descending order."""
    total = sum(reasons.values()) or 1
    ordered = sorted(reasons.items(), key=lambda item: (-item[1], item[0]))
    return tuple(
        ReasonBar(name, wording.whole(count), max(1, round(100 * count / total))) for name, count in ordered[:12]
    )


def _attempt_row(example: ExampleAttempt) -> AttemptRow:
    """Format one failed attempt as a table row."""
    request = " ".join(
        part for part in (example.endpoint, example.asked or wording.operation(example.operation or "")) if part
    )
    reason = f"{example.reason}: {example.detail}" if example.asked and example.detail else example.reason
    request_id = example.request_id or ("none" if example.status else "none: never answered")
    return AttemptRow(wording.clock(example.at), wording.iso(example.at), example.host, request, reason, request_id)


def _timeline_row(event: TimelineEvent, first: float | None) -> TimelineRow:
    """Format one event as a timeline row."""
    since = "" if first is None else f"+{wording.duration(event.at - first)}"
    reason = "" if event.reason in (event.event, "note") else wording.phrase(event.reason)
    severity = event.severity if event.event in ("opened", "reopened", "updated") else ""
    parts = [part for part in (severity, reason, f"by {event.by}" if event.by else "") if part]
    name, detail = wording.phrase(event.event), ", ".join(parts)
    return TimelineRow(wording.clock(event.at), wording.iso(event.at), since, name, detail, event.note or "")


def _blast_radius_fields(incident: Incident) -> tuple[tuple[str, str], ...]:
    """Describe the blast radius as (name, value) pairs."""
    radius = incident.blast_radius
    region_fraction = (
        [("Share of the region", wording.small_percent(radius.share_of_region))] if radius.share_of_region else []
    )
    lists = (
        ("Checks" if service_title(incident) else "Endpoints", wording.listing(radius.endpoints)),
        ("Operations", wording.listing([wording.operation(name) for name in radius.operations])),
        ("Tables", wording.listing(radius.tables)),
        ("Partitions", wording.whole(radius.partitions) if radius.partitions else wording.NOTHING),
    )
    shown = lists[:1] if service_title(incident) else (*lists, *region_fraction)
    return tuple((name, value) for name, value in shown if value != wording.NOTHING)
