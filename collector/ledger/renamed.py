"""Apply the renames of services to totals and exclusions, which may be stored under any of their names (pure)."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import product

import msgspec
import numpy as np

from collector.ledger.exclusion import Exclusion
from fivenines_core.model.part_scopes import listed_services
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.totals import Totals, merge_totals


def stored_filters(where: Mapping[str, str], renames: Renames) -> list[dict[str, str]]:
    """Return one filter for each name under which the resource in ``where`` may be stored."""
    choices = (renames.all_names(value) if key in ("table", "service") else [value] for key, value in where.items())
    return [dict(zip(where, values, strict=True)) for values in product(*choices)]


def under_all_names(exclusions: Iterable[Exclusion], renames: Renames) -> list[Exclusion]:
    """Return a copy of each exclusion for every name of each of its services."""
    return [
        replace(exclusion, where=tuple(where.items()))
        for exclusion in exclusions
        for of_service in _by_service(dict(exclusion.where))
        for where in stored_filters(of_service, renames)
    ]


def _by_service(where: dict[str, str]) -> list[dict[str, str]]:
    """Return one filter for each service that an exclusion's filter lists."""
    if "," not in where.get("service", ""):
        return [where]
    # The whole text is kept too, because a service that is known only from its clients may have a comma in its name.
    return [where, *(where | {"service": name} for name in listed_services(where["service"]))]


def under_current_names(parts: Sequence[Totals], renames: Renames) -> Totals:
    """Return the sum of the totals that were read for each of :func:`stored_filters`, under the current names.

    ``parts`` has those totals in the filters' order: the first is for the current name, and the others for former ones.
    """
    if not renames:
        return parts[0]
    selected = (parts[0], *(_of_services(totals) for totals in parts[1:]))
    return merge_totals([_with_current_keys(totals, renames) for totals in selected])


def _of_services(totals: Totals) -> Totals:
    """Leave out a database table that happens to have a service's former name."""
    is_service = np.array([bool(service_of_key(key)) for key in totals.keys], np.bool_)
    return totals.take(is_service[totals.key])


def _with_current_keys(totals: Totals, renames: Renames) -> Totals:
    keys = (
        msgspec.structs.replace(key, resource=renames.resource(key.resource, key.operation)) if key.resource else key
        for key in totals.keys
    )
    return replace(totals, keys=tuple(keys))
