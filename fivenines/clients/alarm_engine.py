"""Blocking HTTP client for the alarm engine's API (shell).

Commands and drills use it to read status and incidents, and for operator actions such as acknowledging an incident or
adding a silence.
"""

import contextlib
import http.client
import json
import ssl
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Self

import msgspec

from dashboards.console.banner import JUST_CLOSED_SECONDS
from fivenines.clients.instance import WRONG_INSTANCE_REMEDY
from fivenines_core.io.certificates import verifying_context
from fivenines_core.io.secret_file import read_token
from fivenines_core.model.listening import listener_url
from fivenines_core.wire.api_accounts import Budgets
from fivenines_core.wire.api_customers import CancelResult, CustomerList, SendBody, SendResult
from fivenines_core.wire.api_exclusions import ExcludeBody, IncidentExclusions, Preview
from fivenines_core.wire.api_groups import GroupList
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import Mute
from fivenines_core.wire.api_parts import Parts
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_requests import WARNING_HEADER
from fivenines_core.wire.api_services import ServiceDetail, Services
from fivenines_core.wire.api_status import Status
from fivenines_core.wire.api_status_pages import PageLink, PageList, UpdatePreview
from fivenines_core.wire.api_subscriptions import REMOVE_SUBSCRIBER_PATH, SUBSCRIBERS_PATH
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.fleet import Fleet
from fivenines_core.wire.notice import Notice
from fivenines_core.wire.recorded_times import RecordBody, RecordedTime, RecordedTimes, RecordingChoices
lazy from cfa.config import CfaConfig

TIMEOUT_SECONDS = 3.0
MAX_RESPONSE_BYTES = 64 * 1024 * 1024

MAX_PARTS = 24
"""A service may have thousands of tenants, which no screen can list."""


class EngineUnreachable(Exception):
    """The alarm engine cannot be reached or used; the message gives its address and a suggested fix."""


class ReplyLost(EngineUnreachable):
    """A change was sent but not confirmed, so the alarm engine may have made it."""

    def __init__(self, url: str, cause: Exception) -> None:
        super().__init__(
            f"The request was sent to {url}, but the alarm engine did not confirm it ({cause}). "
            "It may have been carried out: check before you repeat it."
        )


class RequestRejected(Exception):
    """The alarm engine rejected a request; the message is its reason."""


class AlarmEngineClient:
    """Client for the alarm engine at ``base_url``, e.g. ``http://127.0.0.1:8082``.

    ``token`` is sent as a bearer token; operator actions need the operator token, and record ``by`` as their author.

    A method whose name ends in ``_json`` returns what the engine sent, for a command's ``--json``.
    """

    def __init__(self, base_url: str, timeout_seconds: float = TIMEOUT_SECONDS, token: str | None = None) -> None:
        self._base_url = (base_url if "://" in base_url else f"http://{base_url}").rstrip("/")
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._timeout_seconds = timeout_seconds
        self._opener = _opener(verifying_context(None)) if self._base_url.startswith("https:") else _plain_opener()

    @classmethod
    def from_config(
        cls,
        settings: CfaConfig,
        url: str | None = None,
        token: str | None = None,
        timeout_seconds: float = TIMEOUT_SECONDS,
    ) -> Self:
        """Create a client for the configured engine; ``token`` defaults to the least privileged readable token."""
        if token is None:
            token = first_readable_token(settings.read_token_file, settings.operator_token_file)
        return cls(url or listener_url(settings.host, settings.port), timeout_seconds, token)

    def status(self) -> Status:
        """Return the status; raise :class:`EngineUnreachable` if the engine is a standby."""
        return read(self.status_json(), Status)

    def status_json(self) -> dict[str, Any]:
        """Return ``GET /v1/status``.

        Two alarm engines can run as an active/standby pair. Raise :class:`EngineUnreachable` if this one is the
        standby.
        """
        status = self._get("/v1/status")
        # A standby has no data, so its status has no time.
        if "at" not in status and (pair := status.get("delivery", {}).get("pair")):
            raise EngineUnreachable(
                f"The alarm engine {pair['name']} is the standby; the active one is {pair['holder'] or 'not chosen yet'}. "
                "Run this on its machine, or pass its URL with --cfa."
            )
        return status

    def incidents(self, state: str = "all", since: float | None = None) -> list[Incident]:
        """Return the incidents, newest first."""
        return read(self.incidents_json(state, since), list[Incident])

    def incidents_json(self, state: str = "all", since: float | None = None) -> list[dict[str, Any]]:
        """Return the incidents of ``GET /v1/incidents``, newest first."""
        query = {"state": state} | ({"since": f"{since:.3f}"} if since is not None else {})
        incidents: list[dict[str, Any]] = self._get(f"/v1/incidents?{urllib.parse.urlencode(query)}")["incidents"]
        return incidents

    def search_json(self, query: dict[str, str | int]) -> dict[str, Any]:
        """Return the ``incidents`` that match the filters in ``query``, and their ``total``."""
        return self._get(f"/v1/incidents?{urllib.parse.urlencode(query)}")

    def services(self, **filters: str) -> Services:
        """Return the overview of all services, or of those of a ``team`` or a ``group``."""
        return read(self.services_json(**filters), Services)

    def services_json(self, **filters: str) -> dict[str, Any]:
        """Return ``GET /v1/services``: an overview that lists the services in the worst state."""
        query = urllib.parse.urlencode(filters, errors="replace")
        return self._get(f"/v1/services?{query}" if query else "/v1/services")

    def budgets(self, services: Sequence[str], *, team: str, group: str) -> Budgets:
        """Return the accounts of some services, or of all, within a team and a group if those are not empty."""
        query = urllib.parse.urlencode({"service": services, "team": team, "group": group}, True, errors="replace")
        return self._exchange("GET", f"/v1/budgets?{query}", None, msgspec.json.Decoder(Budgets).decode)

    def groups(self) -> dict[str, list[str]]:
        """Return the services of each group, by its title."""
        return read(self._get("/v1/groups"), GroupList).by_title()

    def service(self, name: str) -> ServiceDetail:
        """Return a service with its worst components; raise :class:`RequestRejected` if there is none of that name."""
        return read(self._get(f"/v1/services/{_path_segment(name)}?limit={MAX_PARTS}"), ServiceDetail)

    def service_json(self, name: str) -> dict[str, Any]:
        """Return ``GET /v1/services/NAME``; raise :class:`RequestRejected` if there is no such service."""
        return self._get(f"/v1/services/{_path_segment(name)}")

    def parts(self, service: str) -> Parts:
        """Return a service's worst parts; raise :class:`RequestRejected` if it is unknown or has none."""
        return msgspec.convert(self._get(f"/v1/services/{_path_segment(service)}/parts"), Parts)

    def part_json(self, service: str, part: str) -> dict[str, Any]:
        """Return a part's figures once they are computed; raise :class:`RequestRejected` if there is no such part."""
        while self.parts(service).is_being_computed:
            time.sleep(0.5)
        query = urllib.parse.urlencode({"part": part}, errors="replace")
        return self._get(f"/v1/services/{_path_segment(service)}/part?{query}")

    def locations(self) -> Fleet:
        """Return ``GET /v1/locations``; raise :class:`RequestRejected` if the engine is a standby."""
        return msgspec.convert(self._get("/v1/locations"), Fleet)

    def by_location(self, service: str | None = None) -> ByLocation:
        """Return ``GET /v1/by-location``: the last day's figures of one service, or of all, from each location."""
        query = urllib.parse.urlencode({"service": service or ""})
        return msgspec.convert(self._get(f"/v1/by-location?{query}"), ByLocation)

    def gate(self, query: dict[str, Any]) -> dict[str, Any]:
        """Return the deployment decision of ``GET /v1/gate``; raise :class:`RequestRejected` if the query is invalid."""
        return self._get(f"/v1/gate?{urllib.parse.urlencode(query)}")

    def status_and_incidents(self) -> tuple[Status, list[Incident]]:
        """Return the status, and the incidents that are open or that closed within the last minute."""
        status = self.status()
        return status, self.incidents("all", status.at - JUST_CLOSED_SECONDS)

    def pages_json(self, since: float) -> list[dict[str, Any]]:
        """Return the pages of ``GET /v1/pages`` since the given time."""
        pages: list[dict[str, Any]] = self._get(f"/v1/pages?since={since:.3f}")["pages"]
        return pages

    def mitigation(self) -> dict[str, Any]:
        """Return ``GET /v1/mitigations``: mode, hooks, decisions and actions."""
        return self._get("/v1/mitigations")

    def fire_drills(self) -> dict[str, Any]:
        """Return the schedule and the results of test pages (``GET /v1/fire-drills``)."""
        return self._get("/v1/fire-drills")

    def begin_fire_drill(self, by: str) -> dict[str, Any]:
        """Send a test page now; raise :class:`RequestRejected` while a real page is open."""
        return self._request("POST", "/v1/fire-drills", {"by": by})

    def incident(self, name: str) -> Incident:
        """Return one incident; raise :class:`RequestRejected` if there is none of that name."""
        return read(self.incident_json(name), Incident)

    def incident_json(self, name: str) -> dict[str, Any]:
        """Return ``GET /v1/incidents/ID``; raise :class:`RequestRejected` if there is no such incident."""
        return self._get(_incident_path(name))

    def tables(self, order: str, limit: int) -> dict[str, Any]:
        """Return ``GET /v1/tables``; raise :class:`RequestRejected` if the engine evaluates no per-table counters."""
        return self._get(f"/v1/tables?{urllib.parse.urlencode({'order': order, 'limit': limit})}")

    def table(self, name: str) -> dict[str, Any]:
        """Return ``GET /v1/tables/NAME``."""
        return self._get(f"/v1/tables/{_path_segment(name)}")

    def update_incident(self, name: str, kind: str, by: str, text: str, services: Sequence[str] = ()) -> dict[str, Any]:
        """Apply the action ``kind``, such as ``note`` or ``resolve``, to an incident, and return the updated incident."""
        path = f"{_incident_path(name)}/{kind}"
        return self._request("POST", path, {"by": by, "text": text, **({"services": services} if services else {})})

    def publish_update(self, name: str, by: str, text: str, to: Sequence[str]) -> dict[str, Any]:
        """Add a public update to an incident, and return the updated incident.

        ``to`` chooses the status pages that show it, by naming services, parts or ``/status``.
        """
        return self._request("POST", f"{_incident_path(name)}/publish", {"by": by, "text": text, "to": to})

    def retract_update(self, name: str, by: str, text: str, number: int) -> dict[str, Any]:
        """Remove the public update with this number, and return the updated incident."""
        return self._request("POST", f"{_incident_path(name)}/retract", {"by": by, "text": text, "update": number})

    def outages_json(self, service: str, period: str) -> dict[str, Any]:
        """Return the outages of a service or a part. An empty ``period`` means the last 30 days."""
        query = urllib.parse.urlencode({"service": service, "period": period}, errors="replace")
        return self._get(f"/v1/outages?{query}")

    def outage_json(self, name: str) -> dict[str, Any]:
        """Return the downtime in the time that an outage's id names."""
        return self._get(f"/v1/outages/{_path_segment(name)}")

    def exclusions(self, name: str) -> tuple[IncidentExclusion, ...]:
        """Return an incident's exclusions that are in force."""
        return msgspec.convert(self._get(f"{_incident_path(name)}/exclusions"), IncidentExclusions).exclusions

    def preview_exclusion(self, name: str, services: Sequence[str], *, undo: bool) -> Preview:
        """Return whose figures would change if an incident were excluded, or if that were undone."""
        query = urllib.parse.urlencode({"service": services, "undo": "true" if undo else "false"}, doseq=True)
        return msgspec.convert(self._get(f"{_incident_path(name)}/exclusions/preview?{query}"), Preview)

    def exclude_incident(self, name: str, body: ExcludeBody) -> dict[str, Any]:
        """Exclude an incident, and return its ``exclusions``."""
        return self._request("POST", f"{_incident_path(name)}/exclude", msgspec.to_builtins(body))

    def recorded_times(self, service: str = "") -> tuple[RecordedTime, ...]:
        """Return the times that are recorded as downtime or as idle, the latest first."""
        return msgspec.convert(self.recorded_times_json(service), RecordedTimes).recorded

    def recorded_times_json(self, service: str = "") -> dict[str, Any]:
        """Return ``GET /v1/recorded-times``, for a service or a part, or for all."""
        return self._get(f"/v1/recorded-times?{urllib.parse.urlencode({'service': service})}")

    def recorded_between(self, start: float, end: float, service: str = "") -> list[RecordedTime]:
        """Return the recorded times that touch a period."""
        return [each for each in self.recorded_times(service) if each.start < end and start < each.end]

    def preview_recording(self, body: RecordBody) -> Preview:
        """Return whose figures would change if a time were recorded as downtime."""
        return msgspec.convert(self._get(f"/v1/recorded-times/preview?{body.query()}"), Preview)

    def silent_too(self, body: RecordBody) -> tuple[str, ...]:
        """Return the other services on the same log that had no requests in a time."""
        return msgspec.convert(self._get(f"/v1/recorded-times/choices?{body.query()}"), RecordingChoices).silent_too

    def services_with_uptime(self) -> tuple[str, ...]:
        """Return the services for which a time can be recorded."""
        return msgspec.convert(self._get("/v1/recorded-times/choices"), RecordingChoices).services

    def record_time(self, body: RecordBody) -> dict[str, Any]:
        """Record a time as downtime or as idle, and return all that is ``recorded`` under its id."""
        return self._request("POST", "/v1/recorded-times", msgspec.to_builtins(body))

    def preview_undoing(self, name: str, services: Sequence[str]) -> Preview:
        """Return whose figures would change if a recorded time were taken back."""
        query = urllib.parse.urlencode({"service": services}, doseq=True)
        return msgspec.convert(self._get(f"{_recorded_path(name)}/preview?{query}"), Preview)

    def undo_recording(self, name: str, by: str, services: Sequence[str]) -> dict[str, Any]:
        """Take a recorded time back, for some ``services`` or for all, and return what is still ``recorded`` of it."""
        query = urllib.parse.urlencode({"by": by, "service": services}, doseq=True)
        return self._request("DELETE", f"{_recorded_path(name)}?{query}")

    def preview_update(self, name: str, to: Sequence[str] = ()) -> UpdatePreview:
        """Return where an incident's update would appear, and to whom it can be addressed."""
        query = urllib.parse.urlencode({"incident": name, "to": to}, doseq=True)
        return msgspec.convert(self._get(f"/v1/status-pages/for-update?{query}"), UpdatePreview)

    def status_pages(self) -> tuple[PageLink, ...]:
        """Return all status pages, the main one first."""
        return msgspec.convert(self._get("/v1/status-pages"), PageList).pages

    def status_pages_for_notice(self, services: Sequence[str]) -> tuple[PageLink, ...]:
        """Return the status pages that show a notice about these services and parts."""
        query = urllib.parse.urlencode({"service": services}, doseq=True)
        return msgspec.convert(self._get(f"/v1/status-pages/for-notice?{query}"), PageList).pages

    def status_pages_for_maintenance(self, name: str) -> tuple[PageLink, ...]:
        """Return the status pages that announce a maintenance window."""
        query = urllib.parse.urlencode({"id": name})
        return msgspec.convert(self._get(f"/v1/status-pages/for-maintenance?{query}"), PageList).pages

    def mutes(self, kind: str, *, everything: bool) -> list[Mute]:
        """Return the silences or maintenance windows; ``kind`` is ``silences`` or ``maintenance``."""
        return read(self.mutes_json(kind, everything=everything), list[Mute])

    def mutes_json(self, kind: str, *, everything: bool) -> list[dict[str, Any]]:
        """Return the list of ``GET /v1/silences`` or ``GET /v1/maintenance``."""
        mutes: list[dict[str, Any]] = self._get(f"/v1/{kind}?state={'all' if everything else 'active'}")[kind]
        return mutes

    def mute(self, kind: str, fields: dict[str, Any]) -> dict[str, Any]:
        """Create a silence or maintenance window and return it."""
        return self._request("POST", f"/v1/{kind}", fields)

    def check_mute(self, kind: str, fields: dict[str, Any]) -> None:
        """Raise :class:`RequestRejected` if :meth:`mute` would."""
        self._request("POST", f"/v1/{kind}", fields | {"dry_run": True})

    def notices(self, *, everything: bool) -> list[Notice]:
        """Return the status page's notices; with ``everything`` also those that have ended."""
        return read(self.notices_json(everything=everything), list[Notice])

    def notices_json(self, *, everything: bool) -> list[dict[str, Any]]:
        """Return the list of ``GET /v1/notices``."""
        notices: list[dict[str, Any]] = self._get(f"/v1/notices?state={'all' if everything else 'active'}")["notices"]
        return notices

    def post_deployment(self, by: str, service: str, version: str) -> dict[str, Any]:
        """Record a deployment, and return it."""
        return self._request("POST", "/v1/deployments", {"by": by, "service": service, "version": version})

    def post_notice(self, by: str, text: str, services: Sequence[str]) -> dict[str, Any]:
        """Post a notice on the status page and return it."""
        return self._request("POST", "/v1/notices", {"by": by, "text": text, "services": services})

    def expire(self, kind: str, name: str, by: str, **options: str) -> dict[str, Any]:
        """End a silence, maintenance window or notice now and return it."""
        query = urllib.parse.urlencode({"by": by, **options})
        return self._request("DELETE", f"/v1/{kind}/{_path_segment(name)}?{query}")

    def users(self, method: str, name: str = "", fields: dict[str, Any] | None = None) -> dict[str, Any]:
        """List the users (GET), create a sign-in link (POST), or remove the user ``name`` (DELETE)."""
        return self._request(method, f"/v1/users/{_path_segment(name)}".rstrip("/"), fields)

    def subscribers_json(self, page: str | None) -> list[dict[str, Any]]:
        """Return the subscribers of one status page, or of all."""
        query = "" if page is None else f"?{urllib.parse.urlencode({'page': page})}"
        subscribers: list[dict[str, Any]] = self._get(SUBSCRIBERS_PATH + query)["subscribers"]
        return subscribers

    def remove_subscriber(self, address: str, page: str | None) -> list[dict[str, Any]]:
        """Remove an address from one status page, or from all, and return the subscriptions that ended."""
        fields = {"address": address, "page": page}
        removed: list[dict[str, Any]] = self._request("POST", REMOVE_SUBSCRIBER_PATH, fields)["subscribers"]
        return removed

    def customers(self, period: str) -> CustomerList:
        """Return the customers' figures, and the states of their reports."""
        return msgspec.convert(self.customers_json(period), CustomerList)

    def customers_json(self, period: str) -> dict[str, Any]:
        """Return ``GET /v1/customers``. An empty ``period`` means the running month."""
        query = urllib.parse.urlencode({"period": period}, errors="replace")
        return self._get(f"/v1/customers?{query}")

    def export_customers(self, period: str, file_format: str) -> bytes:
        """Return the list of customers as a ``csv`` or ``xlsx`` file."""
        return self._download("/v1/customers/export", {"period": period, "format": file_format})

    def customer_report(self, name: str, period: str, file_format: str, version: int | None) -> bytes:
        """Return a customer's current report, or a ``version`` as it was sent."""
        query = {"customer": name, "period": period, "format": file_format}
        if version is not None:
            query["version"] = str(version)
        return self._download("/v1/customers/report", query)

    def send_reports(self, body: SendBody) -> SendResult:
        """Release customers' reports. They are mailed after this returns."""
        return msgspec.convert(self._request("POST", "/v1/customers/send", msgspec.to_builtins(body)), SendResult)

    def cancel_reports(self, body: SendBody) -> CancelResult:
        """Cancel customers' reports that wait for the mail server."""
        return msgspec.convert(self._request("POST", "/v1/customers/cancel", msgspec.to_builtins(body)), CancelResult)

    def _download(self, path: str, query: dict[str, str]) -> bytes:
        return self._exchange("GET", f"{path}?{urllib.parse.urlencode(query, errors='replace')}", None, bytes)

    def _get(self, path: str) -> dict[str, Any]:
        return self._request("GET", path)

    def _request(self, method: str, path: str, value: dict[str, Any] | None = None) -> dict[str, Any]:
        decoded: dict[str, Any] = self._exchange(method, path, value, json.loads)
        return decoded

    def _exchange[T](self, method: str, path: str, value: dict[str, Any] | None, decode: Callable[[bytes], T]) -> T:
        if "@" in self._base_url:
            raise EngineUnreachable(
                "The alarm engine takes no user or password in its URL. Set cfa.read_token_file instead."
            )
        # urllib encodes headers as Latin-1, but the other components send and compare tokens as UTF-8.
        headers = {name: text.encode().decode("latin-1") for name, text in self.headers.items()}
        if value is not None:
            headers["Content-Type"] = "application/json"
        body = None if value is None else json.dumps(value).encode()
        request = urllib.request.Request(self._base_url + path, body, headers, method=method)  # noqa: S310 -- the alarm engine's own address
        try:
            with self._opener.open(request, timeout=self._timeout_seconds) as response:
                if warning := response.headers.get(WARNING_HEADER):
                    sys.stderr.write(f"Warning: {warning}\n")
                return decode(response.read(MAX_RESPONSE_BYTES))
        except urllib.error.HTTPError as error:
            needs_only_read_token = method == "GET" and not path.startswith(("/v1/users", SUBSCRIBERS_PATH))
            if error.code == 401 and needs_only_read_token:
                raise EngineUnreachable(
                    f"The alarm engine at {self._base_url} needs its read token. Set cfa.read_token_file to a file that you can read."
                ) from error
            if method != "GET" and error.code in (502, 504):  # from a proxy, which may have passed the request on
                raise ReplyLost(self._base_url, error) from error
            raise RequestRejected(_rejection_reason(error)) from error
        except (http.client.HTTPException, OSError, ValueError) as error:
            if method != "GET" and _is_after_sending(error):
                raise ReplyLost(self._base_url, error) from error
            reason = getattr(error, "reason", error)
            raise EngineUnreachable(
                f"Cannot reach the alarm engine at {self._base_url} ({reason}). "
                "Start `fivenines up` (or `fivenines cfa run`), or pass --cfa."
            ) from error


def _path_segment(name: str) -> str:
    return urllib.parse.quote(name, safe="")


def _incident_path(name: str) -> str:
    return f"/v1/incidents/{_path_segment(name)}"


def _recorded_path(name: str) -> str:
    return f"/v1/recorded-times/{_path_segment(name)}"


def _is_after_sending(error: Exception) -> bool:
    """Return True for an error in the reply. urllib wraps those of connecting and sending in a ``URLError``."""
    if isinstance(error, urllib.error.URLError | http.client.InvalidURL):
        return False
    return isinstance(error, OSError | http.client.HTTPException | json.JSONDecodeError)


def _opener(tls: ssl.SSLContext | None) -> urllib.request.OpenerDirector:
    """Return an opener that connects directly, ignoring any proxy in the environment."""
    return urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))


@cache
def _plain_opener() -> urllib.request.OpenerDirector:
    """Return one opener for all plain HTTP, because urllib may load the system's certificates for each."""
    return _opener(None)


def first_readable_token(*files: Path | None) -> str | None:
    """Return the token in the first of ``files`` that this user can read."""
    for file in filter(None, files):
        with contextlib.suppress(OSError, ValueError):
            return read_token(file)
    return None


def _rejection_reason(error: urllib.error.HTTPError) -> str:
    """Return the reason in an error response, with a hint about the token for status 401."""
    try:
        body = json.loads(error.read(MAX_RESPONSE_BYTES))
        reason = str(body.get("detail") or body.get("error"))
        if body.get("error") == "unknown_name":
            reason += " For one that will exist later, add --anyway."
    except ValueError, AttributeError, OSError:
        reason = f"HTTP {error.code}"
    if error.code == 401:
        reason += f"; the token is the content of cfa.operator_token_file ({WRONG_INSTANCE_REMEDY})"
    return reason
