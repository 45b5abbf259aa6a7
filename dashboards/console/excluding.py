"""List those for whom an incident or an outage can be excluded, or downtime recorded (pure).

Each function returns the choices of a dialog, in order. They map the name of a service or a part to the remark that is
shown beside it, which may be empty.
"""

from collections.abc import Iterable, Sequence

from dashboards.console.incident_traffic import worst_parts
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_outages import Outages
from fivenines_core.wire.api_status_pages import Addressee
from fivenines_core.wire.part import Part, parse_name, parse_part
from fivenines_core.wire.recorded_times import RecordingChoices

FOR_EVERYBODY = "the whole service, for everybody"


def exclusion_choices(incident: Incident, addressees: Sequence[Addressee]) -> dict[str, str]:
    """Return the choices for an incident: the parts that failed, then whole services, then other customers' parts."""
    failed = [part.name for part in worst_parts(incident)]
    failed += [each.name for each in addressees if each.has_failed]
    choices = dict.fromkeys(failed, "its requests failed")
    for service in incident.services:
        choices[service] = FOR_EVERYBODY
    for each in addressees:
        if parse_part(each.name):
            choices.setdefault(each.name, "")
    return choices


def outage_choices(found: Outages) -> dict[str, str]:
    """Return the choices for an outage. That of a part can be excluded only for this part."""
    if isinstance(found.about, Part):
        return {found.service: ""}
    failed = [str(Part(found.service, part)) for outage in found.outages for part in outage.parts]
    return dict.fromkeys(failed, "its requests failed") | {found.service: FOR_EVERYBODY}


def line_choices(name: str) -> dict[str, str]:
    """Return the choices for the service or part of a customer's contract."""
    return {name: "" if parse_part(name) else FOR_EVERYBODY}


def recording_choices(names: Sequence[str], choices: RecordingChoices, published: Iterable[str]) -> dict[str, str]:
    """Return the choices for recording downtime.

    The ``names`` and their services come first, then the other services, and then their parts that customers have.
    """
    services = [parse_name(name).service for name in names]
    parts = sorted(each for each in published if parse_name(each).service in services)
    options = dict.fromkeys((*services, *names, *choices.silent_too, *choices.services, *parts), "")
    return options | dict.fromkeys((*services, *choices.services), FOR_EVERYBODY)
