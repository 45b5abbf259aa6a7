"""Produce the texts of the console's home page: headline, service states and budgets, monitoring problems (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from dashboards.console import incident, jobs, overload, wording
from dashboards.console.incident_buttons import narrowed
from fivenines_core.model.account_wording import burn_text, outlook_text
from fivenines_core.model.budget_window import window_adjective
from fivenines_core.model.formatting import budget_left, downtime_left, plural, roughly
from fivenines_core.wire.api_accounts import DEFAULT_WINDOW, Account
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import Monitoring
from fivenines_core.wire.api_services import Service, ServiceGroup, Services
from fivenines_core.wire.title import without_name

STALE_AFTER_SECONDS = 5.0
"""The age at which data counts as stale. Canaries report every second."""


@dataclass(frozen=True, slots=True)
class StateDisplay:
    """The display of a service state.

    ``mood`` names the style that sets its colour and symbol. ``word`` is its label.
    """

    mood: str
    word: str


STATES = {
    "failing": StateDisplay("failing", "Failing"),
    "degraded": StateDisplay("warn", "Degraded"),
    "unknown": StateDisplay("unknown", "No data"),
    "maintenance": StateDisplay("planned", "In maintenance"),
    "ok": StateDisplay("healthy", "Healthy"),
}
"""The display of each service state, worst first."""


@dataclass(frozen=True, slots=True)
class Headline:
    """The banner at the top of the page, and the incident that it describes, if any."""

    mood: str
    title: str
    detail: str
    incident: Incident | None = None


def state(subject: Service | ServiceGroup) -> StateDisplay:
    """Return the display of a service's or a group's state. An unrecognised one shows as unknown, never as healthy."""
    return STATES.get(subject.state, STATES["unknown"])


def is_stale(monitoring: Monitoring) -> bool:
    """Return True if the canaries have stopped reporting."""
    return (monitoring.data_age_seconds or 0.0) > STALE_AFTER_SECONDS and monitoring.canaries.known > 0


def headline(
    response: Services, problem: str | None, fleet_warnings: Sequence[str] = (), caveats: Sequence[str] = ()
) -> Headline:
    """Return the headline for the worst known problem.

    ``problem`` explains why the engine's response is missing. ``fleet_warnings`` are sentences about locations that are
    in trouble. ``caveats`` are sentences about what the states of the services shown in detail leave out.
    """
    zone = response.time_zone
    if problem:
        age_note = f" The figures below are from {wording.minute(response.at, zone)}." if response.services else ""
        return Headline("unknown", "No alarm engine", f"{problem}.{age_note}")
    if is_stale(response.monitoring):
        title = f"No data for {roughly(response.monitoring.data_age_seconds or 0.0)}"
        reason = response.monitoring.feed_error or "check the canaries and the collector"
        return Headline("unknown", title, f"The figures below are old: {reason}.")
    # Standing errors, a steady share of failures that is no outage, last for days and make no headline.
    if acute := [each for each in response.incidents if not each.is_about_standing_errors]:
        own = ",".join(response.team_services)
        worst = min((narrowed(each, own) or each for each in acute), key=_urgency)
        card = incident.card(worst, response.at, zone, response.monitoring.mutes)
        return Headline(card.mood, card.title, card.brief, worst)
    no_incident = "Only standing errors have a ticket." if response.incidents else "No incident is open."
    total = plural(sum(response.counts.values()), "service")
    worst_state = next((name for name in STATES if name != "ok" and response.counts.get(name)), None)
    if worst_state:
        display = STATES[worst_state]
        count = response.counts[worst_state]
        service = next((row for row in response.services if row.state == worst_state), None)
        if count == 1 and service:
            state_text = condition(service, response.at, zone)
            return Headline(display.mood, f"{service.label}: {display.word.lower()}", f"{state_text}. {no_incident}")
        return Headline(display.mood, f"{display.word}: {wording.whole(count)} of {total}", no_incident)
    if not response.counts.get("ok"):
        return Headline("unknown", "Nothing is measured yet", "Add a service with: fivenines watch URL")
    if monitoring_problems := [*problems(response.monitoring), *fleet_warnings]:
        return Headline("warn", "No incident, but the monitoring is incomplete", monitoring_problems[0])
    if caveats:
        return Headline("warn", "No open incident", caveats[0])
    if response.incidents:
        return Headline("healthy", "All healthy", f"{total}. {no_incident}")
    return Headline("healthy", "All healthy", f"{total}, no open incident.")


def _urgency(candidate: Incident) -> tuple[bool, ...]:
    """Return a sort key that puts what still fails first, then pages, and then those neither muted nor acknowledged."""
    return (
        bool(candidate.works_since),
        candidate.severity != "page",
        candidate.severity != "ticket",
        bool(candidate.muted_by),
        bool(candidate.acknowledged_by),
    )


def condition(service: Service, now: float, zone: str) -> str:
    """Describe a service's state and since when it has held."""
    if special := _special_condition(service, now):
        return special
    word = state(service).word
    return word if service.since is None else f"{word} {wording.since(service.since, now, zone)}"


def brief_condition(service: Service, now: float) -> str:
    """Describe a service's state and roughly how long it has held, for a row of the table."""
    if special := _special_condition(service, now):
        return special
    word = state(service).word
    return word if service.since is None else f"{word} for {roughly(now - service.since)}"


def _special_condition(service: Service, now: float) -> str:
    """Describe a state whose name alone would mislead, or return "" for any other."""
    if service.is_unprobed:
        return f"{state(service).word} when last probed; nobody probes it now"
    if service.recovered_at:
        return wording.capital(wording.recovered(service.recovered_at, now))
    if countdown := page_countdown(service):
        return wording.capital(countdown)
    if service.job and service.job_only and service.state in ("ok", "unknown") and jobs.condition(service.job):
        return jobs.condition(service.job)
    # A note is an incident that does not change the service's state, such as one about an expiring certificate.
    no_incident_explains_state = all(each.is_note or each.recovered_at for each in service.incidents)
    if service.state == "degraded" and no_incident_explains_state:
        return "The latest requests failed"
    return "No results yet" if service.state == "unknown" and service.since is None else ""


def page_countdown(service: Service) -> str:
    """Return "probes have failed for 4 s, pages at 30 s" for a service that is about to page, and "" for any other."""
    if service.state != "degraded" or service.pending_seconds is None or service.page_after_seconds is None:
        return ""
    so_far = wording.seconds(int(service.pending_seconds))
    when = f", pages at {wording.seconds(service.page_after_seconds)}" if service.notifies else ""
    return f"probes have failed for {so_far}{when}"


def discovered_from(service: Service, now: float, zone: str) -> Iterator[str]:
    """Yield each object in Kubernetes that a service came from, and when it was deleted."""
    for route in service.discovered_from or ():
        deleted = "" if route.deleted_at is None else f", deleted at {wording.moment(route.deleted_at, zone, now)}"
        yield f"{route.kind} {route.namespace}/{route.name}{deleted}"


def page_rule(service: Service) -> str:
    """Explain how long the service must be down before it pages, and why. Empty for a service without checks."""
    if not service.notifies:
        return "Notifies nobody, because it has notify: none."
    if service.page_after_seconds is None:
        return ""
    reasons = {
        "configured": "as set by page_after",
        "objective": f"the default for an objective of {wording.objective(service.objective)}",
        "recent_short_outage": "because it had an outage of under two minutes in the last 30 days",
    }
    reason = reasons.get(service.page_after_reason or "")
    rule = f"Pages after {wording.seconds(service.page_after_seconds)} of downtime{f', {reason}' if reason else ''}."
    return f"{rule} Failures that only real requests show take at least 30 s." if service.traffic else rule


def period(service: Service, zone: str = "UTC") -> str:
    """Name the time that the service's figures cover. Of a database, only the first day is known: "since 26 Dec"."""
    if service.watched_seconds:
        return wording.measured(service.watched_seconds, service.window)
    if service.watched_since is not None:
        return f"since {wording.day(service.watched_since, zone)}"
    return "in 30 days" if service.source == "canaries" else "so far"


def blips_period(service: Service, zone: str) -> str:
    """Name the time that the count of blips covers, which is at most 30 days whatever the service's window is."""
    return period(service, zone) if service.window == DEFAULT_WINDOW else "in the last 30 days"


def cause(service: Service) -> str:
    """Return the title of the service's worst incident, without the service name that its row already shows."""
    worst = service.incidents[0]
    title = without_name(service.name, without_name(service.label, worst.title))
    if worst.is_note:
        return f"Note: {title}"
    return f"Was: {title}" if worst.recovered_at else title


def budget(service: Service, now: float) -> str:
    """Describe the remaining error budget, and how long it will last."""
    left = service.budget_left
    if left is None:
        return "Budget unknown"
    if service.has_uptime:
        allowed = service.downtime_allowed_seconds or 0.0
        rest = downtime_left(service.downtime_seconds or 0.0, allowed)
        return f"{window_adjective(service.window).capitalize()} budget of {wording.duration(allowed)}: {rest}"
    text = f"Budget: {budget_left(left)}"
    if service.budget_ends_at is None:
        return text
    return f"{text}, gone in {roughly(service.budget_ends_at - now)} at the last hour's rate"


def burning(account: Account | None, now: float) -> str:
    """Return ``Burn rate 14× in the last hour; gone in 2 days``, or "" if neither is worth a line."""
    if account is None:
        return ""
    rate = f"burn rate {burn_text(account)} in the last hour" if account.burn_rate else ""
    return wording.capital("; ".join(filter(None, (rate, outlook_text(account, now)))))


def brief_budget(service: Service) -> str:
    """Say what is left of the error budget, for a row of the table: ``3 min 25 s left``."""
    if service.budget_left is None:
        return "unknown"
    if service.has_uptime:
        return downtime_left(service.downtime_seconds or 0.0, service.downtime_allowed_seconds or 0.0)
    return budget_left(service.budget_left)


def budget_mood(left: float, *, is_at_risk: bool) -> str:
    """Return the style of a budget's bar. One that is being spent too fast is never green, however much is ``left``."""
    if left < 0.1:
        return "failing"
    return "warn" if left < 0.25 or is_at_risk else "healthy"


def undelivered(monitoring: Monitoring) -> list[str]:
    """Return a sentence for each destination that its pages do not reach."""
    return [
        f"Destination {monitoring.title_of(destination.name)} accepts no notifications: {destination.last_error or 'no response'}"
        for destination in monitoring.delivery.destinations
        if destination.broken
    ]


def problems(monitoring: Monitoring) -> list[str]:
    """Return a sentence for each problem with fivenines itself."""
    hosts = monitoring.canaries
    messages = [
        f"Collector {feed.url} does not respond: {feed.error or 'not tried yet'}"
        for feed in monitoring.feeds
        if not feed.ok
    ]
    messages += undelivered(monitoring)
    if is_stale(monitoring):
        messages.append(f"No canary has reported for {roughly(monitoring.data_age_seconds or 0.0)}")
    elif hosts.heard < hosts.known:
        messages.append(f"Only {hosts.heard} of {hosts.known} canary hosts report")
    messages += [
        f"The results of {host.host} are not used: {wording.phrase(', '.join(host.reasons))}"
        for host in monitoring.untrusted
    ]
    if monitoring.targets_down:
        messages.append(
            f"No metrics from {wording.listing(sorted(wording.server(target) for target in monitoring.targets_down))}"
        )
    if monitoring.feed_error and all(feed.ok for feed in monitoring.feeds):
        messages.insert(0, monitoring.feed_error)
    if monitoring.is_overloaded:
        messages.append(overload.TITLE)
    if monitoring.services_not_followed:
        messages.append(f"The alarm engine has no room for {plural(monitoring.services_not_followed, 'service')}")
    if not monitoring.ready:
        messages.append(f"The alarm engine is not ready: {monitoring.reason or 'it has just started'}")
    return messages
