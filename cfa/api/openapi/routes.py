"""The table of the alarm engine's routes, from which its description and its reference page are made (pure)."""

from dataclasses import dataclass, field, fields
from typing import Any, Literal

from cfa.api.openapi import shapes
from cfa.api.openapi.shapes import AnyObject, Limit, Names, Offset, Period, Time
from cfa.deployments.gate.decision import GateQuery, GateResponse
from fivenines_core.wire import public_status
from fivenines_core.wire.api_accounts import Budgets
from fivenines_core.wire.api_customers import CancelResult, CustomerList, SendBody, SendResult
from fivenines_core.wire.api_exclusions import ExcludeBody, IncidentExclusions, Preview
from fivenines_core.wire.api_groups import GroupList
from fivenines_core.wire.api_history import History
from fivenines_core.wire.api_incidents import Incident, Incidents, Notifications
from fivenines_core.wire.api_monitoring import Mute, Mutes
from fivenines_core.wire.api_outages import Outages
from fivenines_core.wire.api_parts import Parts, PartWithOutages
from fivenines_core.wire.api_reports import Reports
from fivenines_core.wire.api_requests import (
    DeploymentBody,
    IncidentActionBody,
    MuteBody,
    NewUser,
    NoticeBody,
    RetractBody,
    UpdateBody,
)
from fivenines_core.wire.api_services import ServiceDetail, Services
from fivenines_core.wire.api_status import Status
from fivenines_core.wire.api_status_pages import PageList, UpdatePreview
from fivenines_core.wire.api_subscriptions import (
    Accepted,
    RemoveSubscriberBody,
    SubscribeBody,
    SubscriberList,
    TokenBody,
)
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.deployment import Deployment, Deployments
from fivenines_core.wire.fleet import Fleet
from fivenines_core.wire.incident import IncidentRecord, Severity
from fivenines_core.wire.notice import Notice
from fivenines_core.wire.people import LinkedPage, LinkRequest, SignIn, User
from fivenines_core.wire.ping import PingRequest
from fivenines_core.wire.recorded_times import RecordBody, RecordedTimes, RecordingChoices


@dataclass(frozen=True)
class ApiRoute:
    """One route. ``response`` is the type of the JSON that comes with ``statuses``, or else a media type.

    ``required`` names a parameter of ``query``. ``errors`` has the statuses beyond those of any such route.
    """

    request: str
    summary: str
    response: Any
    query: dict[str, Any] = field(default_factory=dict)
    required: str = ""
    body: type | None = None
    access: Literal["anyone", "reader", "user", "operator", "operator token", "standby"] = "reader"
    statuses: tuple[int, ...] = (200,)
    errors: tuple[int, ...] = ()
    pending: type | None = None
    """The type of the JSON that comes with the status 202, while the response is computed."""


def _incident_action(name: str, summary: str) -> ApiRoute:
    return ApiRoute(f"POST /v1/incidents/{{id}}/{name}", summary, Incident, body=IncidentActionBody, access="operator")


def _collection(path: str, noun: str, item: type, body: type, **ending: object) -> tuple[ApiRoute, ...]:
    return (
        ApiRoute(f"GET {path}", f"List {noun}s", Mutes, {"state": Literal["active", "all"]}),
        ApiRoute(f"POST {path}", f"Add a {noun}", item, body=body, access="operator", statuses=(200, 201)),
        ApiRoute(
            f"DELETE {path}/{{id}}", f"End a {noun}", item, {"by": str, **ending}, required="by", access="operator"
        ),
    )


_PAGE = {"limit": Limit, "offset": Offset}
_STATE = Literal["failing", "degraded", "unknown", "maintenance", "ok"]
_ORDER = Literal["worst", "group", "budget"]
_SERVICES = {"q": str, "state": _STATE, "service": list[str], "team": str, "group": str, "order": _ORDER, **_PAGE}
_SEARCH = {"q": str, "service": str, "severity": Severity, "blips": Literal["only", "exclude"], "until": Time, **_PAGE}
_INCIDENTS = {"state": Literal["open", "closed", "all"], "since": Time, **_SEARCH}
_HISTORY = {
    "service": Names,
    "source": Literal["servers", "clients"],
    "range": Literal["1h", "1d", "30d", "90d"],
    "start": Time,
    "end": Time,
    "by": Literal["location"],
    "only": Literal["uptime"],
}
_BY_LOCATION = {"service": str, "range": Literal["1h", "1d", "30d"]}
_DEPLOYMENTS = {"service": list[str], "since": Time, "until": Time, **_PAGE}
_GATE = {each.name: each.type for each in fields(GateQuery)} | {"since": Time}

ROUTES = (
    ApiRoute("GET /v1/services", "List services, worst first", Services, _SERVICES),
    ApiRoute("GET /v1/services/{name}", "Show a service with its checks", ServiceDetail, {"limit": Limit}),
    ApiRoute(
        "GET /v1/services/{name}/parts", "List a service's tenants or routes, worst first", Parts, {"q": str, **_PAGE}
    ),
    ApiRoute("GET /v1/services/{name}/part", "Show a tenant or route", PartWithOutages, {"part": str}, required="part"),
    ApiRoute("GET /v1/history", "Graph up to 100 services", History, _HISTORY, required="service", errors=(502,)),
    ApiRoute(
        "GET /v1/budgets",
        "List the accounts of services' objectives, least left first",
        Budgets,
        {"service": list[str], "team": str, "group": str},
        errors=(404,),
    ),
    ApiRoute("GET /v1/groups", "List groups with their services", GroupList),
    ApiRoute("GET /v1/locations", "List locations", Fleet),
    ApiRoute("GET /v1/by-location", "Compare locations, worst first", ByLocation, _BY_LOCATION, errors=(404,)),
    ApiRoute("GET /v1/status", "Show probes, availability and delivery", Status),
    ApiRoute(
        "GET /v1/availability",
        "Show availability by one kind of scope, such as `zone`",
        shapes.AvailabilityList,
        {"scope": str},
    ),
    ApiRoute(
        "GET /v1/status-page",
        "Show a status page, or up to 100 services' public status",
        public_status.Summary,
        {"page": str, "service": Names, "configured": shapes.OnlyConfigured},
        errors=(404,),
    ),
    ApiRoute("GET /v1/status-pages", "List the status pages", PageList, {"idle_parts": bool}),
    ApiRoute(
        "GET /v1/status-pages/for-update",
        "List the status pages that would show an update",
        UpdatePreview,
        {"incident": str, "to": list[str]},
        required="incident",
        errors=(404, 422),
    ),
    ApiRoute(
        "GET /v1/status-pages/for-notice",
        "List the status pages that would show a notice",
        PageList,
        {"service": list[str]},
    ),
    ApiRoute(
        "GET /v1/status-pages/for-maintenance",
        "List the status pages that announce a window",
        PageList,
        {"id": str},
        required="id",
        errors=(404,),
    ),
    ApiRoute("GET /v1/tables", "List tables by used budget", AnyObject, {"order": str, "limit": Limit}),
    ApiRoute("GET /v1/tables/{name}", "Show a table", AnyObject),
    ApiRoute("GET /v1/deployments", "List deployments, newest first", Deployments, _DEPLOYMENTS, errors=(404,)),
    ApiRoute(
        "POST /v1/deployments",
        "Record a deployment",
        Deployment,
        body=DeploymentBody,
        access="operator",
        statuses=(200, 201),
        errors=(404,),
    ),
    ApiRoute("GET /v1/gate", "Evaluate a deployment", GateResponse, _GATE, errors=(404,)),
    ApiRoute("GET /v1/mitigations", "List mitigations", shapes.Mitigations),
    # Incidents and operators
    ApiRoute("GET /v1/incidents", "List or search incidents", Incidents, _INCIDENTS),
    ApiRoute("GET /v1/incidents/{id}", "Show an incident", Incident, {"wait": bool}),
    _incident_action("acknowledge", "Acknowledge an incident"),
    _incident_action("note", "Add a private note, for all or some `services`"),
    _incident_action("resolve", "Resolve an incident, or only the alerts of some `services`"),
    ApiRoute("POST /v1/incidents/{id}/publish", "Add a public update", Incident, body=UpdateBody, access="operator"),
    ApiRoute(
        "POST /v1/incidents/{id}/retract", "Remove a public update", Incident, body=RetractBody, access="operator"
    ),
    ApiRoute(
        "GET /v1/outages",
        "List the outages of a service or a part",
        Outages,
        {"service": str, "period": str, "since": float, "until": float},
        required="service",
        errors=(404, 502),
    ),
    ApiRoute("GET /v1/outages/{id}", "Show the downtime in an outage's time", Outages, errors=(502,)),
    ApiRoute("GET /v1/incidents/{id}/parts.csv", "Download the tenants or routes that an incident hit", "*/*"),
    ApiRoute("GET /v1/incidents/{id}/exclusions", "List an incident's exclusions", IncidentExclusions),
    ApiRoute(
        "GET /v1/incidents/{id}/exclusions/preview",
        "Show whose figures an exclusion would change",
        Preview,
        {"service": list[str], "undo": bool},
        errors=(409, 422, 502),
    ),
    ApiRoute(
        "POST /v1/incidents/{id}/exclude",
        "Exclude an incident, or an outage by its id",
        IncidentExclusions,
        body=ExcludeBody,
        access="operator",
    ),
    ApiRoute(
        "POST /v1/incidents/{id}/include",
        "Undo an exclusion",
        IncidentExclusions,
        body=IncidentActionBody,
        access="operator",
    ),
    ApiRoute(
        "GET /v1/recorded-times",
        "List recorded downtime, idle and vouched times, and explanations",
        RecordedTimes,
        {"service": str},
    ),
    ApiRoute(
        "POST /v1/recorded-times",
        "Record downtime, an idle or vouched time, or an explanation",
        RecordedTimes,
        body=RecordBody,
        access="operator",
        statuses=(201,),
        errors=(404,),
    ),
    ApiRoute(
        "GET /v1/recorded-times/preview",
        "Show whose figures recording downtime would change",
        Preview,
        {"service": list[str], "start": Time, "end": Time, "own_time": list[str]},
        required="service",
        errors=(404, 422, 502),
    ),
    ApiRoute(
        "GET /v1/recorded-times/choices",
        "List the services for which a time can be recorded",
        RecordingChoices,
        {"service": list[str], "start": Time, "end": Time},
        errors=(502,),
    ),
    ApiRoute(
        "DELETE /v1/recorded-times/{id}",
        "Undo a recorded time",
        RecordedTimes,
        {"by": str, "service": list[str]},
        required="by",
        access="operator",
    ),
    ApiRoute(
        "GET /v1/recorded-times/{id}/preview",
        "Show whose figures undoing a recorded time would change",
        Preview,
        {"service": list[str]},
        errors=(409, 502),
    ),
    *_collection("/v1/silences", "silence", Mute, MuteBody),
    *_collection(
        "/v1/maintenance", "maintenance window", Mute, MuteBody, occurrence=Time, exclusion=Literal["shorten"]
    ),
    *_collection("/v1/notices", "notice", Notice, NoticeBody),
    ApiRoute("GET /v1/actions", "List operators' actions, newest first", shapes.Actions, {"since": Time}),
    ApiRoute("GET /v1/pages", "List the newest 1,000 pages", Notifications, {"since": Time}),
    ApiRoute("GET /v1/fire-drills", "List fire drills, newest first", shapes.FireDrills),
    ApiRoute(
        "POST /v1/fire-drills",
        "Start a fire drill",
        IncidentRecord,
        body=shapes.Author,
        access="operator",
        statuses=(201,),
    ),
    # Subscriptions
    ApiRoute(
        "POST /v1/subscriptions/request", "Ask to subscribe", Accepted, body=SubscribeBody, errors=(404, 415, 429)
    ),
    ApiRoute(
        "POST /v1/subscriptions/confirm", "Confirm a subscription", Accepted, body=TokenBody, errors=(404, 415, 429)
    ),
    ApiRoute("POST /v1/subscriptions/cancel", "Unsubscribe", Accepted, body=TokenBody, errors=(404, 415)),
    ApiRoute(
        "GET /v1/subscribers", "List subscribers", SubscriberList, {"page": str}, access="operator token", errors=(404,)
    ),
    ApiRoute(
        "POST /v1/subscribers/remove",
        "Remove a subscriber",
        SubscriberList,
        body=RemoveSubscriberBody,
        access="operator token",
        errors=(404,),
    ),
    # People
    ApiRoute("GET /v1/users", "List users", shapes.Users, access="operator token"),
    ApiRoute(
        "POST /v1/users",
        "Make a sign-in link",
        shapes.Invitation,
        body=NewUser,
        access="operator token",
        statuses=(201,),
    ),
    ApiRoute("DELETE /v1/users/{name}", "Remove a user", shapes.RemovedUser, access="operator token"),
    ApiRoute(
        "POST /v1/sign-in", "Open a sign-in link", SignIn, body=LinkRequest, access="anyone", errors=(404, 410, 429)
    ),
    ApiRoute("GET /v1/session", "Show the session's user", User, access="user"),
    ApiRoute("DELETE /v1/session", "End the session", AnyObject, access="user"),
    ApiRoute(
        "POST /v1/acknowledge",
        "Open a page's acknowledgement link",
        LinkedPage,
        body=LinkRequest,
        access="anyone",
        errors=(404, 409, 410, 429),
    ),
    # Reports
    ApiRoute("GET /v1/reports", "List reports, newest first", Reports),
    ApiRoute("GET /v1/reports/{period}/{file}", "Download a report's file", "*/*"),
    ApiRoute(
        "GET /v1/report",
        "Compute a report",
        AnyObject,
        {"week": Period, "service": Names, "group": str, "public": bool},
        required="week",
        errors=(502,),
    ),
    ApiRoute(
        "GET /v1/report/scheduled/{id}",
        "Compute a configured report",
        AnyObject,
        {"week": Period},
        required="week",
        errors=(502,),
    ),
    ApiRoute(
        "GET /v1/report/this-week",
        "Compute this week's report so far, as HTML",
        "text/html",
        {"team": str, "group": str},
        errors=(502,),
    ),
    ApiRoute(
        "GET /v1/report/last-week",
        "Compute last week's report, as HTML",
        "text/html",
        {"team": str, "group": str},
        errors=(502,),
    ),
    ApiRoute(
        "GET /v1/report/incidents",
        "List incidents and blips with their `outages`",
        AnyObject,
        {"since": Time, "until": Time},
    ),
    ApiRoute("GET /v1/report/outages", "Internal: the record behind every uptime", AnyObject, {"since": Time}),
    # Customers
    ApiRoute(
        "GET /v1/customers",
        "List customers with their credits, worst first",
        CustomerList,
        {"period": Period, "wait": bool},
        errors=(502,),
        pending=shapes.Computing,
    ),
    ApiRoute(
        "GET /v1/customers/export",
        "Download the list of customers",
        "*/*",
        {"period": Period, "format": Literal["csv", "xlsx"]},
        errors=(502,),
    ),
    ApiRoute(
        "GET /v1/customers/report",
        "Download a customer's draft or sent report, its workbook (`xlsx`) or the rows of its proof (`csv`)",
        "*/*",
        {"customer": str, "period": Period, "format": Literal["html", "pdf", "json", "xlsx", "csv"], "version": int},
        required="customer",
        errors=(404, 501, 502),
    ),
    ApiRoute(
        "POST /v1/customers/send",
        "Send customers' reports",
        SendResult,
        body=SendBody,
        access="operator",
        errors=(400, 404, 502),
    ),
    ApiRoute(
        "POST /v1/customers/cancel",
        "Cancel customers' reports that wait for the mail server",
        CancelResult,
        body=SendBody,
        access="operator",
        errors=(400, 404),
    ),
    # Programs
    ApiRoute(
        "POST /v1/ping",
        "Store a job's ping",
        shapes.StoredPing,
        body=PingRequest,
        access="anyone",
        errors=(404, 405, 409, 500),
    ),
    ApiRoute(
        "GET /v1/changes",
        "Internal: the changes that a standby copies",
        "application/msgpack",
        {"after": int, "wait": float, "name": str},
        required="after",
        access="standby",
        errors=(404,),
    ),
    ApiRoute(
        "GET /ready",
        "Say whether the engine is ready",
        shapes.Ready,
        access="anyone",
        statuses=(200, 503),
    ),
    ApiRoute("GET /metrics", "Prometheus metrics", "text/plain"),
    ApiRoute("GET /v1/openapi.json", "Describe this API", AnyObject),
)
