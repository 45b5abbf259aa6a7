"""Parse the ``report`` shorthand (one report or a list) into ``cfa.report`` or ``cfa.reports``, and check it (pure)."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any

from pydantic import BeforeValidator, Discriminator, Field, Tag

from cfa.config import CfaConfig
from cfa.config.report import Receiver, ReportConfig, Schedule
from fivenines.config.groups import undiscovered_group
from fivenines.config.notify import Mail, as_list
from fivenines.config.report_targets import split_targets, target_settings
from fivenines.config.status_pages import name_problem, part_doubt
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.contracts import Customer
from fivenines_core.model.input_kinds import FilePlace, ListOf
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.settings import Holds, Public
from fivenines_core.wire.part import parse_part


class To(Receiver):
    """A recipient of the report; ``mail`` has the same form as under ``notify``."""

    mail: Mail | None = Field(
        None,
        description="A mail address, or a mapping with the keys `to` and `server`. The mapping may also have "
        "`from`, `username`, `password_file` and `security`.",
    )


def _expand_receiver(value: Any) -> Any:
    """Expand a recipient in shorthand (a mail address, a folder or an ``s3://`` URL) into a mapping of settings."""
    match value:
        case {"mail": {"to": to} as mail} if len(value) == len(mail) == 1:
            return {"addresses": to}
        case {"mail": str() | list() as to} if len(value) == 1:
            return {"addresses": to}
        case str():
            return target_settings(value)
    return value


def _list_receivers(value: Any) -> list[Any]:
    if value is None:
        return []
    receivers: list[Any] = []
    for entry in as_list(value):
        receivers += split_targets(entry) if isinstance(entry, str) else [entry]
    return receivers


_Written = Annotated[Public, FilePlace.REPORTS] | To
_To = Annotated[To, BeforeValidator(_expand_receiver)]


class ReportEntry(Schedule):
    """The schedule, content and recipients of one report (docs/guide/report.md)."""

    to: Annotated[
        tuple[_To, ...], BeforeValidator(_list_receivers, json_schema_input_type=_Written | list[_Written])
    ] = Field(
        (),
        description="The mail addresses, folders or s3://BUCKET/PREFIX locations that receive the report. If "
        "empty, the report is only listed in the console.",
    )
    services: Annotated[tuple[str, ...], Field(min_length=1), ListOf.NAMES, Holds.PUBLIC] | None = Field(
        None,
        description="The services, or parts such as api/acme, to which the report is limited. By default, it has all.",
    )
    team: Public | None = Field(None, description="The team to whose services the report is limited.")

    def settings(self, services: Mapping[str, str | None]) -> dict[str, Any]:
        """Return the values for the alarm engine, given all services with their teams."""
        # Without a time zone of its own, a report has that of the whole configuration.
        left_out = set() if "time_zone" in self.model_fields_set else {"time_zone"}
        values = self.model_dump(mode="json", exclude=left_out)
        for receiver in values["to"]:
            if mail := receiver.pop("mail"):
                receiver["smtp"] = mail["smtp"]
        named = [counted_form(name) for name in self.services or ()]
        # ``only`` has what the report is limited to, by name or by team. It is empty for a report on everything.
        only = named or [name for name, team in services.items() if team and team == self.team]
        return values | {"services": list(only or services), "only": list(only)}


Reports = Annotated[
    Annotated[ReportEntry, Tag("one")] | Annotated[tuple[ReportEntry, ...], Tag("several")],
    Discriminator(lambda value: "several" if isinstance(value, list | tuple) else "one"),
]


def _reports_by_place(cfa: CfaConfig, written: Reports | None) -> dict[KeyPath, ReportConfig]:
    """Return each report under the keys at which it is written. ``written`` is the top-level ``report``.

    The order is that of ``cfa.all_reports``: the entries of ``cfa.reports``, those of a list in shorthand, and last the
    single report, if there is one.
    """
    listed = len(written) if isinstance(written, tuple) else 0
    places: list[KeyPath] = [("cfa", "reports", index) for index in range(len(cfa.reports) - listed)]
    places += [("report", index) for index in range(listed)]
    places += [("report",) if isinstance(written, ReportEntry) else ("cfa", "report")]
    return dict(zip(places, cfa.all_reports, strict=False))


def report_problems(cfa: CfaConfig, written: Reports | None) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each report with wrong services, or that cannot be told from another."""
    seen = set()
    for place, report in _reports_by_place(cfa, written).items():
        key = "only" if place[0] == "cfa" else "services"
        if report.group is not None:
            if problem := _group_problem(report, cfa):
                yield (*place, "group"), problem
        elif report.public and not report.only:
            yield (*place, "public"), f"a public report must name what its readers may see; add {key}: [NAME]"
        for index, name in enumerate(report.only):
            if problem := name_problem(name, cfa.inventory):
                yield (*place, key, index), problem
        if report.id in seen:
            yield place, f"another {report.unit}ly report has the same services and title; give this one its own title"
        seen.add(report.id)


def _group_problem(report: ReportConfig, cfa: CfaConfig) -> str | None:
    if report.public:
        return "a public report takes no group, since a service that joins it would be disclosed; name its services"
    if report.only or report.team:
        return "a report takes only one of group, team and services; remove the others"
    if report.group not in cfa.inventory.groups() and not cfa.inventory.has_discovery:
        return cfa.inventory.unknown_group(report.group or "")
    return None


def report_warnings(cfa: CfaConfig, written: Reports | None) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each doubtful part, and for each report that a customer would get twice."""
    for place, report in _reports_by_place(cfa, written).items():
        if report.group is not None and report.group not in cfa.inventory.groups():
            yield (*place, "group"), undiscovered_group(report.group, cfa.inventory)
        for name in report.only:
            if doubt := part_doubt(name, cfa.inventory):
                yield place, doubt
        if customer := next((each for each in cfa.customers if _duplicates(report, each)), None):
            yield place, f"the customer {customer.name} has such a report, and this one goes out unreviewed; remove it"


def _duplicates(report: ReportConfig, customer: Customer) -> bool:
    """Return whether a configured report repeats the one that the customer already gets under its SLA."""
    if not report.public or report.unit != customer.sla.every or not set(report.only) <= set(customer.services):
        return False
    if any(map(parse_part, report.only)):  # a part, such as api/acme, shows whose report it is
        return True
    # Many customers have the same whole services, so only an address shows whose report it is.
    address_lists = (receiver.smtp.recipients if receiver.smtp else receiver.addresses for receiver in report.to)
    return any(address in customer.to for addresses in address_lists for address in addresses)
