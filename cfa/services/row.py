"""Put one service's state and figures together as the API lists them (pure)."""

from dataclasses import asdict

import msgspec

from cfa.config import CfaConfig
from cfa.messages.titles import title_of
from cfa.services.budget import FailureBudget, earned_budget, failure_account
from cfa.services.figures import ServiceFigures
from cfa.services.open_incidents import OpenIncident, is_note
from cfa.services.state_rule import ServiceFacts
from cfa.services.states import ServiceStates
from cfa.services.window_counts import LONGEST, ServiceCounts, counts_in_window
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.model.page_after import PageAfterReason, page_after
from fivenines_core.wire.api_accounts import Accounts
from fivenines_core.wire.api_services import DiscoveredFrom, Service, ServiceIncident
from fivenines_core.wire.api_status import WindowCounts


def service_row(
    number: int, service: ServiceFigures, states: ServiceStates, counts: ServiceCounts, config: CfaConfig
) -> Service:
    """Return the service with this ``number``, whose figures are ``service``."""
    inventory = config.inventory
    settings = inventory.services.get(service.name)
    facts = states.facts_of(number)
    state = states.states[number]
    slow = config.objectives.slow.get(service.name)
    page_after_seconds, page_after_reason = _page_after(facts, settings)
    requests = counts_in_window(counts.requests, LONGEST, number)
    has_requests = requests.good + requests.bad > 0
    accounts = accounts_of(service)
    account = accounts["availability"]
    # A database has a second, earned budget, which its general names have always meant.
    general = FailureBudget(account.remaining, account.gone_at) if service.has_uptime else earned_budget(service)
    full = FailureBudget(None, None) if service.has_uptime else FailureBudget(account.remaining, account.gone_at)
    is_job_only = settings is not None and not settings.is_measured
    return Service(
        name=service.name,
        title=inventory.title_of(service.name),
        runbook=(settings and settings.runbook) or None,
        owner=(settings and settings.owner) or None,
        team=(settings and settings.team) or None,
        group=inventory.group_of(service.name) or msgspec.UNSET,
        discovered_from=_discovered_from(settings) or msgspec.UNSET,
        needs=sorted(inventory.dependencies_of(service.name)),
        kind="store" if service.is_store else "service",
        state=state.name,
        since=state.since,
        recovered_at=states.recovered_at(number),
        is_unprobed=states.is_unprobed(number),
        incidents=[_incident(each, service.name, inventory) for each in facts.open_incidents],
        source=service.source(),
        objective=service.objective,
        window=account.window,
        accounts={} if is_job_only else accounts,
        has_uptime=service.has_uptime,
        **asdict(service.in_window),
        good=service.last_30_days.good,
        bad=service.last_30_days.bad,
        availability=account.attainment,
        watched_since=service.watched_since(),
        burn_rate=account.burn_rate,
        budget_remaining=general.left,
        budget_gone_at=general.gone_at,
        budget_failures=None if service.has_uptime else service.budget_failures or None,
        full_budget_remaining=full.left,
        full_budget_gone_at=full.gone_at,
        slow_ms=slow.limit_ms if slow else None,
        traffic=_requests_by_source(counts, number) if has_requests and service.has_uptime else {},
        pending_seconds=states.pending_seconds(number),
        page_after_seconds=page_after_seconds,
        page_after_reason=page_after_reason,
        notifies=inventory.notifies(service.name),
        job=states.jobs.get(number),
        job_only=is_job_only,
    )


def accounts_of(service: ServiceFigures) -> Accounts:
    """Return the account of each of a service's objectives."""
    return service.uptime_accounts() if service.has_uptime else {"availability": failure_account(service)}


def _requests_by_source(counts: ServiceCounts, number: int) -> dict[str, WindowCounts]:
    """Return a service's requests of the last 30 days, by each source that has counted some."""
    own = {source: counts_in_window(each, LONGEST, number) for source, each in counts.requests_by_source.items()}
    return {source: requests for source, requests in own.items() if requests.good or requests.bad}


def _incident(opened: OpenIncident, service: str, inventory: Inventory) -> ServiceIncident:
    incident = opened.incident
    alert = incident.affected_service(service) or incident
    return ServiceIncident(
        id=incident.id,
        severity=incident.severity,
        category=incident.category,
        summary=incident.summary,
        first_failure_at=incident.first_failure_at,
        acknowledged_by=alert.acknowledged_by,
        muted_by=alert.muted_by,
        title=title_of(incident, inventory),
        recovered_at=opened.recovered_at,
        is_note=is_note(incident),
    )


def _discovered_from(settings: MonitoredService | None) -> list[DiscoveredFrom]:
    routes = settings.discovered_from if settings else ()
    return msgspec.convert(routes, list[DiscoveredFrom], from_attributes=True)


def _page_after(facts: ServiceFacts, settings: MonitoredService | None) -> tuple[float | None, PageAfterReason | None]:
    """Return how long a service must be down to page, and why; ``(None, None)`` if it has no checks."""
    if facts.checks:
        return facts.checks.page_after_seconds, facts.checks.page_after_reason
    if settings and settings.checks:
        return page_after(settings, had_short_outage=False)
    return None, None
