"""The command ``fivenines incidents``: list, show, acknowledge, annotate, publish, resolve or exclude (shell)."""

from typing import Annotated, Literal

import typer

from fivenines.commands.on_call.excluding import exclude_incident, members_in_incident, print_outages, undo_exclusion
from fivenines.commands.on_call.explaining import explain_outage, withdraw_explanation
from fivenines.commands.on_call.incident_actions import (
    act_on_incident,
    publish_update,
    retract_update,
    services_of_team,
)
from fivenines.commands.on_call.incident_listing import list_incidents, show_incident
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.confirming import YesOption
from fivenines.commands.shared.connecting import COMPUTING_TIMEOUT_SECONDS, find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import names_option
from fivenines.commands.shared.options_operators import ByOption, CfaOption, escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import JsonOption, fail
from fivenines_core.model.outage_id import parse_outage_id
from fivenines_core.wire.api_exclusions import ExcludeBody
from fivenines_core.wire.incident import Severity

API_ACTIONS = {"ack": "acknowledge", "retract": "retract", "resolve": "resolve"}
USAGE_FORMS = (
    "list · outages · show ID · ack ID · note ID TEXT · publish ID TEXT · retract ID · resolve ID · exclude ID"
)
ActionArgument = Annotated[
    list[str] | None,
    typer.Argument(metavar=f"[{USAGE_FORMS.replace('·', '|')}]", help="The action. Default: list."),
]
ServiceOption = Annotated[
    list[str] | None,
    names_option(
        "--service",
        "Only incidents of this service, or of a part such as api/acme. With ack, note or resolve: only these.",
    ),
]
StateOption = Annotated[
    Literal["open", "closed", "all"],
    typer.Option("--state", case_sensitive=False, help="Only incidents in this state."),
]
SearchOption = Annotated[str, typer.Option("--search", help="Only incidents whose text or notes contain these words.")]
ToOption = Annotated[
    list[str] | None, names_option("--to", "With publish: parts such as api/acme, services, or /status.")
]
CommentOption = Annotated[
    str, typer.Option("--comment", help="A private comment for ack, retract or resolve, saved in the timeline.")
]
UpdateOption = Annotated[
    int | None, typer.Option("--update", min=1, help="With retract: the number that show prints. Default: the newest.")
]
ForOption = Annotated[
    list[str] | None, names_option("--for", "With exclude: only these services, or parts such as api/acme.")
]
GroupOption = Annotated[
    list[str] | None, typer.Option("--group", metavar="TITLE", help="With exclude: only the services of this group.")
]
ReasonOption = Annotated[str, typer.Option("--reason", help="With exclude: the reason, which no customer sees.")]
PublicReasonOption = Annotated[str, typer.Option("--public-reason", help="With exclude: a reason for customers.")]
MonthOption = Annotated[str, typer.Option("--month", help="With outages: a month such as 2026-11. Default: 30 days.")]
UndoOption = Annotated[bool, typer.Option("--undo", help="With exclude: count the downtime again.")]


def incidents(
    what: ActionArgument = None,
    state: StateOption = "all",
    search: SearchOption = "",
    service: ServiceOption = None,
    team: Annotated[str, typer.Option("--team", help="With ack, note or resolve: only its services.")] = "",
    severity: Annotated[Severity | None, typer.Option("--severity", help="Only incidents of this severity.")] = None,
    blips: Annotated[bool, typer.Option("--blips", help="List the outages that were too short to page.")] = False,
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Show at most this many.")] = 1000,
    month: MonthOption = "",
    comment: CommentOption = "",
    to: ToOption = None,
    update: UpdateOption = None,
    only_for: ForOption = None,
    group: GroupOption = None,
    reason: ReasonOption = "",
    public_reason: PublicReasonOption = "",
    undo: UndoOption = False,
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List, show, acknowledge, annotate, resolve or exclude incidents, or post a public update.

    The list is sorted newest first. With list and show, the exit status is 1 if an incident shown is open.

    A note is private. The text of publish appears on the status pages that the command prints; retract removes such an update.

    With exclude, the incident's downtime no longer counts. It first shows whose figures change, and asks.

    With outages, it lists the downtime of one --service, also where there was no incident, and its gaps. Show, exclude, publish and retract take these ids too. The text of publish is then the outage's public reason.

    Example: fivenines incidents ack i-20261124-090000-service-shop --comment "looking at it"

    Example: fivenines incidents publish i-20261124-090000-service-shop "We found the cause and are deploying a fix."

    Example: fivenines incidents publish i-20261124-090000-service-api "We are restoring your data." --to api/acme

    Example: fivenines incidents resolve i-20261124-090000-region-local --team data --comment "being rebuilt"

    Example: fivenines incidents retract i-20261124-090000-service-shop --update 2

    Example: fivenines incidents outages --service api/acme --month 2026-11

    Example: fivenines incidents exclude i-20261124-090000-service-api --for api/acme --reason "their own firewall"
    """
    instance = find_instance(config)
    client = operator_client(instance, cfa)
    patient_client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    services = [escape_invalid_utf8(name) for name in service or () if name]
    words = what or ["list"]
    action_options: dict[str, object] = {
        "--update": update, "--month": month, "--service": service, "--team": team, "--to": to, "--comment": comment,
        "--for": only_for, "--reason": reason, "--public-reason": public_reason, "--undo": undo, "--group": group,
    }  # fmt: skip
    _refuse_misplaced_options(words, services, action_options)
    with exit_on_error("incidents"):
        match words:
            case ["list"]:
                list_incidents(
                    client,
                    instance,
                    services=services,
                    search=search,
                    severity=severity,
                    blips=blips,
                    state=state,
                    limit=limit,
                    as_json=as_json,
                )
            case ["outages"] if len(services) == 1:
                print_outages(patient_client.outages_json(services[0], month), as_json=as_json)
            case ["outages", *_]:
                fail("fivenines incidents outages: name one service or part, as in --service api/acme.")
            case ["show", name] if parse_outage_id(name):
                print_outages(patient_client.outage_json(name), as_json=as_json)
            case ["show", name]:
                show_incident(client, name, as_json=as_json)
            case ["note", name, *_] if parse_outage_id(name):
                remedy = f"To explain it to customers: fivenines incidents publish {name} TEXT"
                fail(f"fivenines incidents: only an incident has a timeline for notes. {remedy}")
            case ["publish", name, *text] if text and (outage := parse_outage_id(name)):
                explain_outage(patient_client, outage, by=by, text=" ".join(text), to=to or [], as_json=as_json)
            case ["retract", name] if outage := parse_outage_id(name):
                withdraw_explanation(client, outage, by=by, names=services, as_json=as_json)
            case ["note", name, *text] if text:
                own = services_of_team(client.incident(name), team, instance) if team else services
                act_on_incident(client, name, "note", by=by, text=" ".join(text), services=own, as_json=as_json)
            case ["publish", name, *text] if text:
                publish_update(client, name, by=by, text=" ".join(text), to=to or [], as_json=as_json)
            case ["retract", name] if update is not None:
                retract_update(client, name, update, by=by, text=comment, as_json=as_json)
            case ["ack" | "retract" | "resolve" as verb, name]:
                own = services_of_team(client.incident(name), team, instance) if team else services
                act_on_incident(client, name, API_ACTIONS[verb], by=by, text=comment, services=own, as_json=as_json)
            case ["exclude", name]:
                members = members_in_incident(patient_client, name, group, undo=undo) if group else []
                body = ExcludeBody(
                    by=operator_name(by),
                    reason=escape_invalid_utf8(reason),
                    public_reason=escape_invalid_utf8(public_reason),
                    services=(*map(escape_invalid_utf8, only_for or ()), *members),
                )
                change = undo_exclusion if undo else exclude_incident
                change(patient_client, name, body, yes=yes, as_json=as_json)
            case _:
                fail(f"fivenines incidents: expected one of: {USAGE_FORMS}")


def _refuse_misplaced_options(words: list[str], services: list[str], options: dict[str, object]) -> None:
    """Exit if one of the ``options`` has a value, but does not belong to the action in ``words``."""
    given = {option for option, value in options.items() if value}
    verb, *arguments = words
    has_only_id = len(arguments) == 1
    has_id_and_text = len(arguments) > 1
    if "--update" in given and verb != "retract":
        fail("fivenines incidents: --update is only for retract ID.")
    if "--month" in given and verb != "outages":
        fail("fivenines incidents: --month is only for outages.")
    if verb == "exclude" and given & {"--service", "--team", "--to", "--comment"}:
        # Ignoring the option would erase the downtime of every customer.
        fail("fivenines incidents exclude: say whose downtime with --for, and why with --reason.")
    if given & {"--for", "--reason", "--public-reason", "--undo"} and not (verb == "exclude" and has_only_id):
        fail("fivenines incidents: --for, --reason, --public-reason and --undo are only for exclude ID.")
    if "--group" in given and not (verb == "exclude" and has_only_id):
        fail("fivenines incidents: --group is only for exclude ID. For a group's state, use fivenines status --group.")
    if verb == "publish" and services:
        # Ignoring the option would show everybody what is meant for the customers of one service or part.
        fail("fivenines incidents: say whom the update is for with --to, not with --service.")
    if "--to" in given and not (verb == "publish" and has_id_and_text and "--team" not in given):
        fail("fivenines incidents: --to is only for publish ID TEXT.")
    if "--team" in given and words == ["list"]:
        fail("fivenines incidents: --team is only for ack, note and resolve. To narrow the list, use --service.")
    if "--team" in given and (verb not in ("ack", "note", "resolve") or services):
        fail("fivenines incidents: write ack ID --team NAME, without --service. It also works for note and resolve.")
