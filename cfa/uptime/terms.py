"""Remember the settings of each time, so that no later edit changes a finished period (pure).

A period is judged by the *terms* that held at its end. For the time before the first record, the earliest terms apply.
Removing a service or a customer ends it, and erases nothing.
"""

import datetime as dt
from collections.abc import Iterable, Iterator, Sequence
from copy import replace
from itertools import pairwise
from math import inf, nextafter
from zoneinfo import ZoneInfo

import msgspec

from cfa.config import CfaConfig
from cfa.uptime.recorded_settings import RecordedSettings
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.model.renames import Renames
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.part import parse_name

RETURN_SECONDS = 30 * DAY_SECONDS
"""A customer who is back within this time has never left. Their row was only missing from an export."""


class GeneralTerms(msgspec.Struct, frozen=True, tag="general"):
    """The default objective, those of the tables that are no services, and the reports' time zone if it is known."""

    since: float
    default: float
    resources: dict[str, float] = msgspec.field(name="tables")
    time_zone: str | None = None


class ServiceTerms(msgspec.Struct, frozen=True, tag="service"):
    """A service's objective, the title of its group, and its other ``settings`` if they are known.

    The record of a removal repeats the service's last terms.
    """

    since: float
    name: str
    objective: float
    group: str = ""
    settings: RecordedSettings | None = None
    is_removed: bool = False


class CustomerDetails(msgspec.Struct, frozen=True):
    """The settings of a customer whose present values always apply. They are recorded for the time after a removal."""

    title: str
    to: tuple[str, ...]
    since: dt.date | None
    until: dt.date | None


class CustomerTerms(msgspec.Struct, frozen=True, tag="customer"):
    """A customer's contract, the services or parts that it covers, and their ``details`` if those are known.

    The record of a removal repeats the customer's last terms. ``removed_on`` is its day in the contract's time zone.
    """

    since: float
    name: str
    sla: Sla
    services: tuple[str, ...]
    details: CustomerDetails | None = None
    removed_on: dt.date | None = None


Terms = GeneralTerms | ServiceTerms | CustomerTerms


class TermsHistory:
    """The recorded terms, given oldest first. Where there are none, the present configuration applies."""

    def __init__(self, recorded: Iterable[Terms], renames: Renames) -> None:
        self._general: list[GeneralTerms] = []
        self._services: dict[str, list[ServiceTerms]] = {}
        self._customers: dict[str, list[CustomerTerms]] = {}
        for terms in recorded:
            match terms:
                case GeneralTerms():
                    self._general.append(terms)
                case ServiceTerms():
                    self._services.setdefault(renames.name(terms.name), []).append(terms)
                case CustomerTerms():
                    self._add_customer(replace(terms, services=tuple(map(renames.name, terms.services))))
        self._with_zone = [terms for terms in self._general if terms.time_zone]

    def _add_customer(self, terms: CustomerTerms) -> None:
        history = self._customers.setdefault(terms.name, [])
        if history and history[-1].removed_on and terms.since - history[-1].since <= RETURN_SECONDS:
            history.pop()
        history.append(terms)

    # --- Recording ---

    def changes(self, config: CfaConfig, now: float) -> Iterator[Terms]:
        """Yield the removals since the latest record, and the terms of a configuration that differ from it."""
        yield from self._removals(config, now)
        services = config.inventory.services
        resources = {name: objective for name, objective in config.objectives.tables.items() if name not in services}
        general = GeneralTerms(now, config.objectives.default, resources, config.report_zone)
        if _is_new(general, self._general):
            yield general
        for name, service in self.dated(config.inventory, now).services.items():
            of_service = ServiceTerms(now, name, service.objective, service.group, RecordedSettings.of(service))
            if _is_new(of_service, self._services.get(name, [])):
                yield of_service
        for customer in config.customers:
            details = CustomerDetails(customer.title, customer.to, customer.since, customer.until)
            of_customer = CustomerTerms(now, customer.name, customer.sla, customer.services, details)
            if _is_new(of_customer, self._customers.get(customer.name, [])):
                yield of_customer

    def dated(self, inventory: Inventory, now: float) -> Inventory:
        """Return an inventory whose latency objectives say since when their limits have applied.

        The ledger sorts responses by the limit of their time, so no earlier count can be judged by a new one.
        """
        services = dict(inventory.services)
        for name, service in inventory.services.items():
            if service.latency and (history := self._services.get(name)):
                last = history[-1].settings.latency if history[-1].settings else None
                since = last.since if last and last.limit_ms == service.latency.limit_ms else now
                services[name] = replace(service, latency=replace(service.latency, since=since))
        return replace(inventory, services=services)

    def _removals(self, config: CfaConfig, now: float) -> Iterator[Terms]:
        """Yield an end for what is no longer configured. Terms without settings or details may have ended long ago."""
        for name, (*_, service) in self._services.items():
            if name not in config.inventory.services and service.settings and not service.is_removed:
                yield replace(service, since=now, is_removed=True)
        present = {customer.name for customer in config.customers}
        for name, (*_, customer) in self._customers.items():
            if name not in present and customer.details and not customer.removed_on:
                zone = ZoneInfo(customer.sla.time_zone or config.report_zone)
                yield replace(customer, since=now, removed_on=dt.datetime.fromtimestamp(now, zone).date())

    # --- Services ---

    def objective_at(self, service: str, end: float, present: float) -> float:
        """Return the objective of a service or table for a period with this end.

        ``present`` is the objective that is configured now. It applies if nothing is on record.
        """
        if history := self._services.get(service):
            return _in_force(history, end).objective
        if not self._general:
            return present
        general = _in_force(self._general, end)
        return general.resources.get(service, general.default)

    def settings_at(self, service: str, end: float) -> RecordedSettings | None:
        """Return a service's settings for a period with this end, or None if none are on record."""
        history = self._services.get(service, [])
        earlier = [terms.settings for terms in history if terms.settings and terms.since < end]
        later = [terms.settings for terms in history if terms.settings and terms.since >= end]
        if not earlier and not later:
            return None
        settings = earlier[-1] if earlier else later[0]
        if not earlier and settings.latency:  # the first limit on record is the best guess for the time before
            settings = replace(settings, latency=replace(settings.latency, since=0.0))
        # A source that was added later may have read the period from its past, so its first settings apply too.
        for each in later:
            settings = replace(settings, sources=each.sources | settings.sources)
        return settings

    def notified(self, inventory: Inventory, start: float, end: float, service: str) -> bool:
        """Return False if a service had ``notify: none`` for all of a time. ``inventory`` is the present one."""
        at_start = self.settings_at(service, start)
        if at_start is None:
            return inventory.notifies(service)
        changed = (terms.settings for terms in self._services[service] if start <= terms.since <= end)
        return at_start.notifies or any(settings and settings.notifies for settings in changed)

    def config_during(self, config: CfaConfig, start: float, end: float) -> CfaConfig:
        """Return a configuration with the inventory and the objectives of a period."""
        if not self._general:
            return config
        general = _in_force(self._general, end)
        of_services = {name: service.objective for name, service in config.inventory.services.items()}
        of_services |= {name: _in_force(history, end).objective for name, history in self._services.items()}
        objectives = config.objectives.model_copy(
            update={"default": general.default, "tables": of_services | general.resources}
        )
        inventory = self.inventory_during(config.inventory, start, end)
        return config.model_copy(update={"objectives": objectives, "inventory": inventory})

    def inventory_during(self, present: Inventory, start: float, end: float) -> Inventory:
        """Return the present services and the removed ones of a period, each as it was at the period's end.

        Those that were removed before that end are also in ``removed_services``.
        """
        groups = self._groups_during(start, end)
        services = dict(present.services)
        for name, history in self._services.items():
            terms = _in_force(history, end)
            service = services.get(name)
            settings = self.settings_at(name, end)
            if service is None and settings and _may_have_counts(terms, start, end):
                service = MonitoredService(name=name, objective=terms.objective, title=settings.title)
            if service is None:
                continue
            service = replace(service, objective=terms.objective, group=groups.get(name, ""))
            services[name] = settings.applied_to(service) if settings else service
        removed = frozenset(name for name in services if self._is_removed_at(name, end))
        return replace(present, services=services, removed_services=removed)

    def _groups_during(self, start: float, end: float) -> dict[str, str]:
        """Return the group of each service of a period. The first groups of a set-up also apply to the time before."""
        grouped_at = [terms.since for history in self._services.values() for terms in history if terms.group]
        if not grouped_at:
            return {}
        end = _not_before(min(grouped_at), end)
        in_force = {name: _in_force(history, end) for name, history in self._services.items()}
        return {name: terms.group for name, terms in in_force.items() if _was_configured(terms, start, end)}

    def _is_removed_at(self, service: str, end: float) -> bool:
        return service in self._services and _in_force(self._services[service], end).is_removed

    # --- Customers ---

    def with_removed(self, present: Sequence[Customer], since: float = -inf) -> list[Customer]:
        """Return the present customers, and those who were removed ``since`` a time, as they last were.

        The end of their contracts is among the terms of a period, so it comes from :meth:`customer_at`.
        """
        customers = {customer.name: customer for customer in present}
        for name, (*_, last) in self._customers.items():
            if name not in customers and last.details and last.since >= since:
                details = msgspec.structs.asdict(last.details)
                customers[name] = Customer(name=name, sla=last.sla, services=last.services, **details)
        return list(customers.values())

    def customer_at(self, customer: Customer, end: float) -> Customer:
        """Return a customer with the contract, its last day and the services that were configured at a period's end."""
        history = self._customers.get(customer.name)
        if not history:
            return customer
        terms = _in_force(history, end)
        # A period from before the customer was configured uses today's list of services. Otherwise a tenant that was
        # misspelt at first could never be corrected in the report for that period.
        services = terms.services if terms.since < end else customer.services
        until = min(filter(None, (customer.until, terms.removed_on)), default=None)
        return replace(customer, sla=self.sla_at(customer, end), services=services, until=until)

    def sla_at(self, customer: Customer, end: float) -> Sla:
        """Return a customer's contract at a period's end. If it followed a former time zone of the reports, it names it."""
        history = self._customers.get(customer.name)
        if not history:
            return customer.sla
        sla = _in_force(history, end).sla
        if sla.time_zone or not self._with_zone:
            return sla
        zone = _in_force(self._with_zone, _not_before(history[0].since, end)).time_zone
        return sla if zone == self._with_zone[-1].time_zone else replace(sla, time_zone=zone)

    def customer_during(self, customer: Customer, start: float, end: float) -> Customer:
        """Return a customer as at a period's end, but still with their lines of services that were removed in it.

        Those lines had to leave the configuration with their service, but its downtime may have earned a credit.
        """
        customer = self.customer_at(customer, end)
        history = self._customers.get(customer.name, [])
        replaced = (terms for terms, following in pairwise(history) if start < following.since < end)
        lines = (line for terms in replaced for line in terms.services)
        of_removed = [line for line in lines if self._is_removed_at(parse_name(line).service, end)]
        if not of_removed:
            return customer
        return replace(customer, services=tuple(dict.fromkeys((*customer.services, *of_removed))))

    def configured_at(self, customer: str) -> float:
        """Return when a customer first appeared in the configuration."""
        history = self._customers.get(customer)
        return history[0].since if history else inf

    def has_left_since(self, customer: str, start: float) -> bool:
        """Return whether a removal has ended a customer's contract since a time, even if they have a new one."""
        return any(terms.removed_on and terms.since >= start for terms in self._customers.get(customer, ()))


def _in_force[T: (GeneralTerms, ServiceTerms, CustomerTerms)](history: Sequence[T], end: float) -> T:
    return next((terms for terms in reversed(history) if terms.since < end), history[0])


def _is_new[T: (GeneralTerms, ServiceTerms, CustomerTerms)](terms: T, history: Sequence[T]) -> bool:
    return not history or replace(history[-1], since=terms.since) != terms


def _not_before(first: float, end: float) -> float:
    """Return a period's end, or if that is too early, the first end for which terms that began at ``first`` count."""
    return max(end, nextafter(first, inf))


def _was_configured(in_force: ServiceTerms, start: float, end: float) -> bool:
    """Return whether a service was configured at any time of a period."""
    return start < in_force.since if in_force.is_removed else in_force.since < end


def _may_have_counts(in_force: ServiceTerms, start: float, end: float) -> bool:
    """Return whether a service was configured in a period, or came later with a source that can read the past."""
    came_with_sources = in_force.since >= end and in_force.settings is not None and bool(in_force.settings.sources)
    return _was_configured(in_force, start, end) or came_with_sources
