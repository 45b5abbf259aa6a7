"""Remember what was promised at each time, so that a new objective or contract changes no old verdict (pure).

A period is judged by the *terms* that held at its end. For the time before the first record, the earliest terms apply.
"""

from collections.abc import Iterable, Iterator, Sequence
from copy import replace
from math import inf, nextafter

import msgspec

from cfa.config import CfaConfig
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.renames import Renames


class GeneralTerms(msgspec.Struct, frozen=True, tag="general"):
    """The default objective, and those of the tables that are no services."""

    since: float
    default: float
    resources: dict[str, float] = msgspec.field(name="tables")


class ServiceTerms(msgspec.Struct, frozen=True, tag="service"):
    """A service's objective, and the title of its group."""

    since: float
    name: str
    objective: float
    group: str = ""


class CustomerTerms(msgspec.Struct, frozen=True, tag="customer"):
    """A customer's contract, and the services or parts that it covers."""

    since: float
    name: str
    sla: Sla
    services: tuple[str, ...]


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
                    renamed = replace(terms, services=tuple(map(renames.name, terms.services)))
                    self._customers.setdefault(terms.name, []).append(renamed)

    def changes(self, config: CfaConfig, now: float) -> Iterator[Terms]:
        """Yield the terms of a configuration that differ from the latest on record."""
        services = config.inventory.services
        resources = {name: objective for name, objective in config.objectives.tables.items() if name not in services}
        general = GeneralTerms(now, config.objectives.default, resources)
        if _is_new(general, self._general):
            yield general
        for name, service in services.items():
            of_service = ServiceTerms(now, name, service.objective, service.group)
            if _is_new(of_service, self._services.get(name, [])):
                yield of_service
        for customer in config.customers:
            of_customer = CustomerTerms(now, customer.name, customer.sla, customer.services)
            if _is_new(of_customer, self._customers.get(customer.name, [])):
                yield of_customer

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

    def config_at(self, config: CfaConfig, end: float) -> CfaConfig:
        """Return a configuration with the objectives and groups for a period with this end.

        It also has the objectives of services that have since been removed.
        """
        if not self._general:
            return config
        general = _in_force(self._general, end)
        of_services = {name: service.objective for name, service in config.inventory.services.items()}
        of_services |= {name: _in_force(history, end).objective for name, history in self._services.items()}
        objectives = config.objectives.model_copy(
            update={"default": general.default, "tables": of_services | general.resources}
        )
        groups = self._groups_at(end)
        services = {
            name: replace(service, objective=of_services[name], group=groups.get(name, service.group))
            for name, service in config.inventory.services.items()
        }
        inventory = replace(config.inventory, services=services)
        return config.model_copy(update={"objectives": objectives, "inventory": inventory})

    def _groups_at(self, end: float) -> dict[str, str]:
        """Return the group of each service on record. The first groups of a set-up also apply to the time before."""
        grouped_at = [terms.since for history in self._services.values() for terms in history if terms.group]
        if not grouped_at:
            return {}
        # Terms count for a period only if they began before its end, so an earlier end moves to just after the first.
        end = max(end, nextafter(min(grouped_at), inf))
        return {name: _in_force(history, end).group for name, history in self._services.items()}

    def customer_at(self, customer: Customer, end: float) -> Customer:
        """Return a customer with the contract and the services for a period with this end."""
        history = self._customers.get(customer.name)
        if not history:
            return customer
        terms = _in_force(history, end)
        # A period from before the customer was configured uses today's list of services. Otherwise a tenant that was
        # misspelt at first could never be corrected in the report for that period.
        was_configured = terms.since < end
        return replace(customer, sla=terms.sla, services=terms.services if was_configured else customer.services)

    def configured_at(self, customer: str) -> float:
        """Return when a customer first appeared in the configuration."""
        history = self._customers.get(customer)
        return history[0].since if history else inf


def _in_force[T: (GeneralTerms, ServiceTerms, CustomerTerms)](history: Sequence[T], end: float) -> T:
    return next((terms for terms in reversed(history) if terms.since < end), history[0])


def _is_new[T: (GeneralTerms, ServiceTerms, CustomerTerms)](terms: T, history: Sequence[T]) -> bool:
    return not history or replace(history[-1], since=terms.since) != terms
