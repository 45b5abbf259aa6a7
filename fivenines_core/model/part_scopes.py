"""Convert between how people name a part, ``service=api/acme``, and how it is stored, ``table=api/acme`` (pure).

People may write the stored form too. The scope of a silence or maintenance window holds shell patterns, and may list
several parts. The filter of an exclusion holds one exact name, or lists several whole services.
"""

import glob
import re
from collections.abc import Iterable, Mapping

from fivenines_core.model.part_name import counted_form
from fivenines_core.model.resources import owner_of, service_of


def split_patterns(value: str) -> list[str]:
    """Split a list of patterns at the commas outside brackets."""
    return [pattern.strip() for pattern in re.split(r",(?![^\[]*\])", value)]


def exact_services(names: Iterable[str]) -> str:
    """Return the list of patterns that matches exactly these services, or these parts."""
    # A comma within a name is put in brackets, so that ``split_patterns`` does not split the name there.
    return ",".join(glob.escape(name).replace(",", "[,]") for name in names)


def listed_services(value: str) -> list[str]:
    """Return the exact names in the ``service`` of an exclusion's filter."""
    return [name.strip() for name in value.split(",")]


def parts_in(resource: str) -> list[str]:
    """Return the parts that a value of ``table`` lists. A database table has none."""
    if not service_of(resource):
        return []
    patterns = split_patterns(resource)
    # The comma in "api/Acme, Inc." belongs to the name, so its silence must not cover the tenant "Acme".
    return patterns if all(map(service_of, patterns)) else [resource]


def stored_scope(typed: Mapping[str, str]) -> dict[str, str]:
    """Return a mute's scope with its parts under ``table``. Raises ``ValueError`` if it cannot be stored."""
    patterns = split_patterns(typed.get("service", ""))
    if not any(map(service_of, patterns)):
        return dict(typed)
    if not all(map(service_of, patterns)):
        raise ValueError(
            "name either whole services, or parts such as api/acme,api/birch; write a comma within a name as [,]"
        )
    return _with_resource(typed, ",".join(map(counted_form, patterns)))


def stored_filter(typed: Mapping[str, str]) -> dict[str, str]:
    """Return an exclusion's filter with its part under ``table``. Raises ``ValueError`` if it cannot be stored."""
    name = typed.get("service", "")
    return _with_resource(typed, counted_form(name)) if service_of(name) else dict(typed)


def _with_resource(typed: Mapping[str, str], resource: str) -> dict[str, str]:
    if typed.get("table", resource) != resource:
        raise ValueError(f"service {typed['service']} names a part already, so leave out the table")
    return {"table": resource} | {key: value for key, value in typed.items() if key != "service"}


def with_services_of_parts(stored: Mapping[str, str]) -> dict[str, str]:
    """Return a scope that also names the services of its parts, by which maintenance windows are looked up."""
    services = _services_of_parts(stored)
    return {"service": services, **stored} if services else dict(stored)


def typed_scope(stored: Mapping[str, str]) -> dict[str, str]:
    """Return a scope or filter as people write it, with its parts under ``service``."""
    services = _services_of_parts(stored)
    # With service=api and table=*/acme, neither key says it all.
    if not services or stored.get("service", services) != services:
        return dict(stored)
    others = {key: value for key, value in stored.items() if key not in ("service", "table")}
    return {"service": stored["table"], **others}


def _services_of_parts(stored: Mapping[str, str]) -> str:
    services = [owner_of(part) for part in parts_in(stored.get("table", ""))]
    return ",".join(dict.fromkeys(services))
