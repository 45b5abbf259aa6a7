"""The first screen in words: the headline, a service's state and budget, and what is wrong with the monitoring (pure)."""

from collections.abc import Sequence
from dataclasses import dataclass

from dashboards.console import incident, wording
from dashboards.console.payloads import Incident, Monitoring, Service, Services

WELL_ROWS = 4
STALE_AFTER_SECONDS = 5.0
"""Canaries report every second."""


@dataclass(frozen=True, slots=True)
class State:
    """``mood`` chooses colour and symbol; ``word`` is for operators, ``public`` for customers."""

    mood: str
    word: str
    public: str


STATES = {
    "failing": State("hurt", "Failing", "Disrupted"),
    "degraded": State("warn", "Degraded", "Degraded"),
    "unknown": State("blind", "No data", "No data"),
    "maintenance": State("planned", "In maintenance", "Maintenance"),
    "ok": State("well", "Well", "Operational"),
}
"""Worst first."""


@dataclass(frozen=True, slots=True)
class Headline:
    """The sentence at the top, and the incident that it is about."""

    mood: str
    title: str
    detail: str
    incident: Incident | None = None


def state(service: Service) -> State:
    """A state that this console does not know is never shown as well."""
    return STATES.get(service.state, STATES["unknown"])


def public_state(service: Service, found: Services) -> str:
    """The state for customers: a ticket without a failed request, such as a certificate to renew, does not count."""
    if service.source != "counters" and is_stale(found.monitoring):
        return "unknown"
    unfelt = {one.id for one in found.incidents if not one.operations and not one.evidence.failures}
    is_unfelt = bool(service.incidents) and all(one.id in unfelt for one in service.incidents)
    return "ok" if is_unfelt and service.state == "degraded" else service.state


def is_stale(monitoring: Monitoring) -> bool:
    """Whether the canaries have stopped reporting."""
    return (monitoring.data_age_seconds or 0.0) > STALE_AFTER_SECONDS and monitoring.canaries.known > 0


def headline(found: Services, problem: str | None) -> Headline:
    """The worst that is known; ``problem`` is why the alarm engine's answer is missing."""
    if problem:
        old = f" The figures below are from {wording.stamp(found.at)}." if found.services else ""
        return Headline("blind", "No alarm engine", f"{problem}.{old}")
    if is_stale(found.monitoring):
        title = f"No data for {wording.roughly(found.monitoring.data_age_seconds or 0.0)}"
        why = found.monitoring.feed_error or "check the canaries and the collector"
        return Headline("blind", title, f"The figures below are old: {why}.")
    if found.incidents:
        worst = min(found.incidents, key=_urgency)
        card = incident.card(worst, found.at)
        return Headline(card.mood, card.title, card.brief, worst)
    total = wording.plural(sum(found.counts.values()), "service")
    for name, shown in STATES.items():
        if name != "ok" and found.counts.get(name):
            if found.counts[name] == 1 and (one := next((s for s in found.services if s.state == name), None)):
                said = condition(one, found.at)
                return Headline(shown.mood, f"{one.name}: {shown.word.lower()}", f"{said}. No incident is open.")
            title = f"{shown.word}: {wording.whole(found.counts[name])} of {total}"
            return Headline(shown.mood, title, "No incident is open.")
    if not found.counts.get("ok"):
        return Headline("blind", "Nothing is measured yet", "Add a service with: fivenines watch URL")
    if troubles := problems(found.monitoring):
        return Headline("warn", "No incident, but the monitoring is incomplete", troubles[0])
    return Headline("well", "All well", f"{total}, no open incident.")


def _urgency(one: Incident) -> tuple[bool, ...]:
    """Pages first; among them, those that nobody attends to."""
    return one.severity != "page", one.severity != "ticket", bool(one.muted_by), bool(one.acknowledged_by)


def fold(services: Sequence[Service]) -> tuple[Sequence[Service], Sequence[Service]]:
    """Those that get a row, and the well ones that share a line. On a calm day the first few keep their rows."""
    troubled = sum(service.state != "ok" for service in services)
    rows = troubled if troubled and len(services) > WELL_ROWS else WELL_ROWS
    return services[:rows], services[rows:]


def condition(service: Service, now: float) -> str:
    """The state, and since when."""
    if service.state == "degraded" and not service.incidents:
        return "The latest requests failed"
    if service.since is None:
        return "Has never answered" if service.state == "unknown" else state(service).word
    return f"{state(service).word} {wording.since(service.since, now)}"


def cause(service: Service, known: Sequence[Incident]) -> str:
    """The headline of the service's worst incident, without the name that the row has already."""
    worst = service.incidents[0]
    whole = next((one for one in known if one.id == worst.id), None)
    text = incident.headline(whole) if whole else worst.summary.partition(";")[0]
    return text.removeprefix(f"{service.name}, ").removeprefix(f"{service.name}: ")


def budget(service: Service, now: float) -> str:
    """What is left of the error budget, and how long it lasts."""
    left = service.budget_remaining
    if left is None:
        return "Budget unknown"
    if left <= 0:
        return f"Overspent: {wording.times(1 - left)} the failures allowed so far" if left < 0 else "Budget used up"
    text = f"{int(round(left * 100, 6)) or '<1'}{wording.THIN}% of budget left"
    if service.budget_gone_at is None:
        return text
    return f"{text}, gone in {wording.roughly(service.budget_gone_at - now)} at this rate"


def problems(monitoring: Monitoring) -> list[str]:
    """What is wrong with fivenines itself, a sentence each."""
    hosts = monitoring.canaries
    found = [
        f"Collector {one.url} does not answer: {one.error or 'not tried yet'}" for one in monitoring.feeds if not one.ok
    ]
    found += [
        f"Destination {one.name} accepts no notices: {one.last_error or 'no answer'}"
        for one in monitoring.delivery.destinations
        if one.broken
    ]
    if is_stale(monitoring):
        found.append(f"No canary has reported for {wording.roughly(monitoring.data_age_seconds or 0.0)}")
    elif hosts.heard < hosts.known:
        found.append(f"Only {hosts.heard} of {hosts.known} canary hosts report")
    found += [
        f"The results of {one.host} are not used: {wording.phrase(', '.join(one.reasons))}"
        for one in monitoring.recused
    ]
    if monitoring.targets_down:
        found.append(f"No metrics from {wording.listing(sorted(one.why for one in monitoring.targets_down))}")
    if monitoring.feed_error and all(one.ok for one in monitoring.feeds):
        found.insert(0, monitoring.feed_error)
    if monitoring.services_not_followed:
        found.append(f"The alarm engine has no room for {wording.plural(monitoring.services_not_followed, 'service')}")
    if not monitoring.ready:
        found.append(f"The alarm engine is not ready: {monitoring.reason or 'it has just started'}")
    return found
