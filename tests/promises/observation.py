"""Collects the routes, metrics, JSON fields and alert labels of running stacks. The recorder and the tests both use it."""

import asyncio
import json
import re
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from collector.bulk.sender import CounterSender
from collector.observation import OperationClass, Vantage
from collector.series import Series
from tests.promises.contracts_stack import WEEK, WEEK_END, WEEK_START
from tests.promises.outage_stack import ping
from tests.promises.services_stack import BACKUP, ServicesStack
from tests.promises.store_stack import SERVERS, StoreStack
from tests.promises.support import TIMEOUT_SECONDS
from tests.promises.tenants_stack import PAGE

Section = dict[str, list[str]]
"""A section of a record: the entries of each source, such as the fields of each route."""

FIELDS_KEYED_BY_DATA = {
    "reasons",
    "fates",
    "told",
    "groups",
    "nodes",
    "routers",
    "gauges",
    "calls",
    "versions",
    "rows_by_version",
    "drafts",
}
"""Objects whose keys are data and not field names. Paths have `*` in place of those keys."""
STABLE_LABELS = {"alertname", "severity", "category", "service", "region", "test"}
"""Alert labels whose values are recorded too, because users route on them."""


def field_paths(value: Any, path: str = "") -> Iterator[str]:
    """Yield the path of every field in a JSON value, such as `incidents[].scope.service`."""
    if isinstance(value, list):
        for item in value:
            yield from field_paths(item, f"{path}[]")
    elif isinstance(value, dict):
        is_map = path.rpartition(".")[2] in FIELDS_KEYED_BY_DATA
        for key, item in value.items():
            child = f"{path}.{'*' if is_map else key}".removeprefix(".")
            yield child
            yield from field_paths(item, child)


class Observations:
    """What a stack has shown so far, by section and source."""

    def __init__(self, expected: Iterable[dict[str, Any]] = (), min_seconds: float = 0.0) -> None:
        """A test passes the records to wait for. The recorder has none, and samples for `min_seconds`."""
        self._expected = list(expected)
        self._min_seconds = min_seconds
        self.seen: defaultdict[str, defaultdict[str, set[str]]] = defaultdict(lambda: defaultdict(set))

    def add(self, section: str, source: str, entries: Iterable[str]) -> None:
        """Note entries as seen."""
        self.seen[section][source].update(entries)

    def missing(self, record: dict[str, Any], section: str) -> Section:
        """Return the entries of a record's section that were not seen."""
        seen = self.seen[section]
        missing = {
            source: sorted(set(entries) - seen.get(source, set())) for source, entries in record[section].items()
        }
        return {source: entries for source, entries in missing.items() if entries}

    async def sample(self, section: str, sources: Iterable[str], read: Callable[[str], Awaitable[set[str]]]) -> None:
        """Read the sources until they have shown all that is expected: some entries appear only after a while."""
        started, pending = time.monotonic(), list(sources)
        while pending and time.monotonic() < started + TIMEOUT_SECONDS:
            for source in pending:
                self.add(section, source, await read(source))
            if time.monotonic() >= started + self._min_seconds:
                missing = [self.missing(record, section) for record in self._expected if section in record]
                pending = [source for source in pending if any(source in entries for entries in missing)]
            await asyncio.sleep(0.5 if pending else 0)


async def _metrics(stack: StoreStack | ServicesStack, server: str) -> set[str]:
    _, text = await stack.request(server, "GET", "/metrics")
    return set(re.findall(r"^# TYPE (\S+) ", text, re.MULTILINE))


async def _metric_labels(stack: StoreStack | ServicesStack, server: str) -> set[str]:
    status, text = await stack.request(server, "GET", "/metrics")
    samples = (
        sample for family in text_string_to_metric_families(text if status == 200 else "") for sample in family.samples
    )
    # Only real processes disable the client library's `_created` samples.
    return {
        f"{sample.name}{{{label}}}"
        for sample in samples
        if not sample.name.endswith("_created")
        for label in sample.labels
    }


async def _response_fields(stack: StoreStack | ServicesStack, source: str, **placeholders: object) -> set[str]:
    server, method, path = source.split()
    _, text = await stack.request(server, method, path.format(**placeholders))
    return set(field_paths(json.loads(text))) if text.startswith(("{", "[")) else set()


async def has_route(stack: StoreStack, server: str, route: str) -> bool:
    """Return whether the server knows the path and the method. It may still reject the empty request."""
    method, path = route.split()
    status, _ = await stack.request(server, method, path)
    return status == 200 or (status not in (0, 405) and (await stack.request(server, "TRACE", path))[0] == 405)


STORE_REQUESTS = (
    "canary GET /ready", "canary GET /echo", "canary GET /faults",
    "cfa GET /v1/status", "cfa GET /v1/mitigations", "cfa GET /v1/tables", "cfa GET /v1/tables/orders",
    "collector GET /v1/targets", "collector GET /v1/counters/senders", "collector GET /v1/asks",
    "dns GET /ready", "dns GET /withdrawn", "dns GET /faults",
    "follower GET /ready", "follower GET /v1/status", "follower GET /v1/incidents",
    "router GET /requests?ids=ID", "traffic GET /ready",
    "zone GET /ready", "zone GET /state", "zone GET /faults", "zone POST /scrub", "zone GET /scrub",
)  # fmt: skip


async def _send_counters(stack: StoreStack) -> None:
    """Send counters in columns, so that the lists of tables and senders are not empty."""
    token = (stack.secrets / "collector_token").read_text(encoding="utf-8").strip()
    series = Series(vantage=Vantage.CUSTOMER, host="shop", zone="az1", operation=OperationClass.WRITE, table="orders")
    async with CounterSender(stack.addresses["collector"], host="gateway", zone="az1", token=token) as sender:
        sender.outgoing.add("success", sender.outgoing.number(series), 1000)
        await sender.flush()


async def observe_store(stack: StoreStack, observations: Observations, routes: Section) -> None:
    """Observe the stack with the bundled store. `routes` are the routes to try on each server."""

    async def known_routes(server: str) -> set[str]:
        untried = set(routes.get(server, ())) - observations.seen["routes"][server]
        return {route for route in sorted(untried) if await has_route(stack, server, route)}

    await observations.sample("routes", SERVERS, known_routes)
    await _send_counters(stack)
    await asyncio.gather(
        observations.sample("metrics", SERVERS, lambda server: _metrics(stack, server)),
        observations.sample("metric labels", SERVERS, lambda server: _metric_labels(stack, server)),
        observations.sample("response fields", STORE_REQUESTS, lambda source: _response_fields(stack, source)),
    )


SPAN = "start={start}&end={end}"
SERVICES_REQUESTS = (
    *(f"cfa GET {path}" for path in (
        "/ready", "/v1/status", "/v1/availability", "/v1/services", "/v1/services/shop", "/v1/services/books",
        "/v1/gate?service=books&version=1.0", "/v1/history?service=shop&range=1h", "/v1/incidents?state=all",
        "/v1/incidents?state=all&service=shop", "/v1/incidents/{incident}", "/v1/incidents/unknown", "/v1/pages?since=0",
        "/v1/actions?since=0", "/v1/silences", "/v1/maintenance", "/v1/mitigations", "/v1/reports", "/v1/tables",
        "/v1/by-location?service=shop&range=1h", "/v1/history?service=shop&range=1h&by=location",
        "/v1/status-page?service=shop&service=music", "/v1/report/incidents?since={start}&until={end}",
    )),
    *(f"collector GET {path}" for path in (
        "/ready", "/v1/feed?after=0", "/v1/feed?after={cursor}&limit=5000",
        "/v1/targets", "/v1/exclusions", "/v1/intervals", f"/v1/intervals?{SPAN}",
        f"/v1/availability?{SPAN}", f"/v1/failures?{SPAN}", f"/v1/health_spans?{SPAN}", f"/v1/unobserved?{SPAN}",
        *(f"/v1/totals?kind={kind}&{SPAN}" for kind in ("tables", "cells", "latency", "checks", "locations")),
    )),
    *(f"console GET /api/{name}" for name in ("health", "status", "incidents", "pages")),
    "console GET /status/summary.json",
)  # fmt: skip
READING_COMMANDS = (
    "status", "status shop", "status --detail", "incidents --state all", "incidents show {incident}", "mitigation",
    "gate --service books --version 1.0", "tables", "silence list", "maintenance list", "ledger availability",
    "ledger exclude --list", "ledger verify", "config check", "config check --ask", "fault list --kinds", "drill list",
)  # fmt: skip


async def observe_services(stack: ServicesStack, observations: Observations, incident: str) -> None:
    """Observe a stack on a recorded state folder, in which `incident` is open. This changes the state."""
    start = int(stack.started_at // 86400 - 1) * 86400
    _, gone = await stack.request("collector", "GET", "/v1/feed?after=0")  # the first day's entries have expired
    cursor = json.loads(gone)["oldest"] - 1
    placeholders = {"incident": incident, "cursor": cursor, "start": start, "end": start + 2 * 86400}

    async def run(command: str, **values: str) -> Any:
        output = await stack.run(command.format(**placeholders | values))
        observations.add("command fields", command, field_paths(output))
        return output

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await run(command)))

    async def send(source: str, body: Any = None, **values: str) -> Any:
        server, method, path = source.split()
        status, text = await stack.request(server, method, path.format(**placeholders | values), body)
        assert status < 300, f"{source}: {status} {text}"
        observations.add("services response fields", source, field_paths(json.loads(text)))
        return json.loads(text)

    stack.site.failing.add("music")
    music = await stack.wait_for_webhook("firing", service="music")
    await run("incidents ack {music} --by ann", music=music)
    await run("incidents note {music} hello --by ann", music=music)
    for action in ("acknowledge", "note", "publish", "retract", "publish"):
        await send(f"cfa POST /v1/incidents/{{music}}/{action}", {"by": "bob", "text": "hello"}, music=music)
    for command, path in (("silence", "/v1/silences"), ("maintenance", "/v1/maintenance")):
        mute = await run(f"{command} add --scope service=books --for 1h --by ann --comment test")
        await run(f"{command} expire {{id}} --by ann", id=mute["id"])
        mute = await send(f"cfa POST {path}", {"by": "ann", "scope": {"service": "books"}, "for_seconds": 7200})
        await send(f"cfa DELETE {path}/{{id}}?by=ann", id=mute["id"])
    await send("cfa GET /v1/report?week=2026-W48")  # before the exclusion, which reaches reports only after a while
    await run(
        "ledger exclude --start 2026-11-29T12:00:00Z --end 2026-11-29T12:05:00Z --table books --reason test --by ann"
    )
    await send("collector POST /v1/lease", {"name": "test", "holder": "a", "seconds": 1, "epoch": 0})
    await run("config reload")

    observations.add("services metric labels", "cfa", await _metric_labels(stack, "cfa"))  # while incidents are open
    await asyncio.gather(
        observations.sample(
            "services response fields",
            SERVICES_REQUESTS,
            lambda source: _response_fields(stack, source, **placeholders),
        ),
        observations.sample("command fields", READING_COMMANDS, command_fields),
    )
    await run("backtest --from 2026-11-29T11:00:00Z --to 2026-11-29T13:00:00Z")

    # A test page is refused while a real one is open.
    stack.site.failing.clear()
    recovered_at = stack.now()
    for service in ("shop", "music"):
        await stack.wait_for_probes(service, recovered_at + 2)
    await run("incidents resolve {music} --by ann --comment fixed", music=music)
    await send("cfa POST /v1/incidents/{incident}/resolve", {"by": "ann", "text": "fixed"})
    await stack.wait_for_webhook("resolved", service="music")
    drill = await send("cfa POST /v1/fire-drills", {"by": "ann"})
    await stack.wait_for_webhook("firing", incident=drill["id"])  # `config check --ask` has sent test pages too
    await observations.sample(
        "services response fields", ["cfa GET /v1/fire-drills"], lambda source: _response_fields(stack, source)
    )
    await observations.sample("services metrics", stack.ports, lambda server: _metrics(stack, server))
    await observations.sample("services metric labels", stack.ports, lambda server: _metric_labels(stack, server))
    await observations.sample(
        "alerts", stack.site.received, lambda kind: asyncio.sleep(0, _alert_entries(stack.site.received[kind]))
    )


OUTAGE_REQUESTS = tuple(
    f"cfa GET {path}" for path in ("/v1/locations", "/v1/services/nightly", "/v1/incidents/{nightly}", "/v1/incidents/{shared}")
)  # fmt: skip
OUTAGE_COMMANDS = ("locations", "status nightly", f"backup --verify ../{BACKUP}")


async def observe_outage(stack: ServicesStack, observations: Observations, ids: dict[str, str]) -> None:
    """Observe what only the outage's state folder has: jobs, a joined location, a shared incident and a backup."""
    placeholders = {"nightly": ids["nightly"], "shared": ids["shop and blog"]}

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await stack.run(command)))

    await asyncio.gather(
        observations.sample(
            "outage response fields", OUTAGE_REQUESTS, lambda source: _response_fields(stack, source, **placeholders)
        ),
        observations.sample("outage command fields", OUTAGE_COMMANDS, command_fields),
        observations.sample("outage metrics", ["cfa"], lambda server: _metrics(stack, server)),
        observations.sample("outage metric labels", ["cfa"], lambda server: _metric_labels(stack, server)),
    )


async def observe_job_page(stack: ServicesStack, observations: Observations) -> None:
    """Let the healthy job fail, and observe its page at the webhook and at PagerDuty."""
    sent = {name: len(bodies) for name, bodies in stack.site.received.items()}
    await ping(stack, "weekly", 1)

    async def entries(destination: str) -> set[str]:
        return _alert_entries(stack.site.received[destination][sent[destination] :])

    await observations.sample("outage alerts", ["webhook", "pagerduty"], entries)


TEAMS_REQUESTS = (
    *(f"cfa GET {path}" for path in (
        "/v1/users", "/v1/session", "/v1/notices", "/v1/maintenance", "/v1/services?team=platform", "/v1/services/billing",
        "/v1/incidents/{shop}", "/v1/incidents/{billing}", "/v1/incidents/{orders}", "/v1/tables/orders",
        "/v1/status-page?service=billing&service=music",
    )),
    "collector GET /v1/exclusions",
)  # fmt: skip
TEAMS_COMMANDS = ("users", "notice list", "test blog", "tables orders", "trends blog")


async def observe_teams(stack: ServicesStack, observations: Observations, facts: dict[str, Any]) -> None:
    """Observe what only the teams' state folder has: users, notices and incidents of counters. This changes the state."""
    placeholders = facts["ids"]

    async def run(command: str, **values: str) -> Any:
        output = await stack.run(command.format(**values))
        observations.add("teams command fields", command, field_paths(output))
        return output

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await run(command)))

    async def post(path: str, body: dict[str, Any]) -> Any:
        status, text = await stack.request("cfa", "POST", path, body)
        assert status < 300, f"POST {path}: {status} {text}"
        observations.add("teams response fields", f"cfa POST {path}", field_paths(json.loads(text)))
        return json.loads(text)

    await run("users add dave")
    user = await post("/v1/users", {"name": "dave", "role": "viewer"})
    await post("/v1/sign-in", {"link": user["url"].rpartition("/")[2], "confirm": True})
    await post("/v1/acknowledge", {"link": facts["acknowledgement link of billing"].rpartition("/")[2]})
    notices = [await run("notice add hello --by ann"), await post("/v1/notices", {"by": "ann", "text": "hello"})]
    for notice in notices:
        await run("notice end {id} --by ann", id=notice["id"])
    await asyncio.gather(
        observations.sample(
            "teams response fields", TEAMS_REQUESTS, lambda source: _response_fields(stack, source, **placeholders)
        ),
        observations.sample("teams command fields", TEAMS_COMMANDS, command_fields),
        observations.sample("teams metrics", ["cfa"], lambda server: _metrics(stack, server)),
        observations.sample("teams metric labels", ["cfa"], lambda server: _metric_labels(stack, server)),
    )


TENANTS_REQUESTS = (
    *(f"cfa GET {path}" for path in (
        "/v1/services/files", "/v1/services/files/parts", "/v1/services/files/part?part=birch", "/v1/incidents/{api}",
        "/v1/incidents/{files}", f"/v1/status-page?page={PAGE}", "/v1/status-pages", "/v1/subscribers",
        "/v1/status-pages/for-update?incident={api}&to=api/acme", "/v1/status-pages/for-notice?service=api",
    )),
    f"console GET /status/for/{PAGE}/summary.json",
)  # fmt: skip
TENANTS_COMMANDS = ("status files", "status files/birch", "subscribers")


async def observe_tenants(stack: ServicesStack, observations: Observations, ids: dict[str, str]) -> None:
    """Observe what only the tenants' state folder has: parts, two sources, a customer's page and its subscriber."""

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await stack.run(command)))

    await asyncio.gather(
        observations.sample(
            "tenants response fields", TENANTS_REQUESTS, lambda source: _response_fields(stack, source, **ids)
        ),
        observations.sample("tenants command fields", TENANTS_COMMANDS, command_fields),
        observations.sample("tenants metrics", ["cfa"], lambda server: _metrics(stack, server)),
        observations.sample("tenants metric labels", ["cfa"], lambda server: _metric_labels(stack, server)),
    )


CONTRACTS_REQUESTS = (
    *(f"cfa GET {path}" for path in (
        f"/v1/customers?period={WEEK}", f"/v1/customers/report?customer=cedar&period={WEEK}&format=json",
        "/v1/services/api", "/v1/services/api/part?part=cedar", "/v1/incidents/{open}", "/v1/incidents/{api}/exclusions",
        "/v1/incidents/{api}/exclusions/preview?service=api/birch", "/v1/history?service=api/acme&range=1h",
    )),
    "collector GET /v1/targets",
)  # fmt: skip
CONTRACTS_COMMANDS = (f"customers --month {WEEK}",)


async def observe_contracts(stack: ServicesStack, observations: Observations, ids: dict[str, str]) -> None:
    """Observe what only the contracts' state folder has: a log, customers, sent reports and excluded incidents."""

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await stack.run(command)))

    servers = ["cfa", "collector"]
    await asyncio.gather(
        observations.sample(
            "contracts response fields", CONTRACTS_REQUESTS, lambda source: _response_fields(stack, source, **ids)
        ),
        observations.sample("contracts command fields", CONTRACTS_COMMANDS, command_fields),
        observations.sample("contracts metrics", servers, lambda server: _metrics(stack, server)),
        observations.sample("contracts metric labels", servers, lambda server: _metric_labels(stack, server)),
    )


MINUTES_REQUESTS = (
    *(f"cfa GET {path}" for path in (
        f"/v1/customers?period={WEEK}", f"/v1/customers/report?customer=acme&period={WEEK}&format=json",
        f"/v1/outages?service=api/birch&period={WEEK}", "/v1/outages/{excluded}", "/v1/incidents/{excluded}/exclusions",
        "/v1/incidents/{open}", "/v1/services/api", "/v1/history?service=api&source=servers&range=1h",
    )),
    f"collector GET /v1/revision?start={WEEK_START}&end={WEEK_END}",
    *(f"collector GET /v1/totals?kind={kind}&start={WEEK_START}&end={WEEK_END}" for kind in ("slots", "hosts")),
)  # fmt: skip
MINUTES_COMMANDS = (f"incidents outages --service api/birch --month {WEEK}", "incidents show {excluded}")


async def observe_minutes(stack: ServicesStack, observations: Observations, ids: dict[str, str]) -> None:
    """Observe what only the folder `minutes` has: slots, a contract's own terms, outages without an incident and leads."""

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await stack.run(command.format(**ids))))

    await asyncio.gather(
        observations.sample(
            "minutes response fields", MINUTES_REQUESTS, lambda source: _response_fields(stack, source, **ids)
        ),
        observations.sample("minutes command fields", MINUTES_COMMANDS, command_fields),
    )


STATEMENTS_REQUESTS = (
    *(f"cfa GET {path}" for path in (
        f"/v1/customers?period={WEEK}", f"/v1/customers/report?customer=acme&period={WEEK}&format=json",
        f"/v1/outages?service=api&period={WEEK}", f"/v1/outages?service=portal/elm&period={WEEK}", "/v1/recorded-times",
        "/v1/recorded-times/{downtime}/preview", "/v1/incidents/{open}", "/v1/services/api",
        f"/v1/recorded-times/preview?service=portal&start={WEEK_START}&end={WEEK_START + 3600}",
    )),
)  # fmt: skip
STATEMENTS_COMMANDS = ("downtime list", f"incidents outages --service api --month {WEEK}")


async def observe_statements(stack: ServicesStack, observations: Observations, ids: dict[str, str]) -> None:
    """Observe what only the folder `statements` has: recorded times, gaps and a page about refusals."""

    async def command_fields(command: str) -> set[str]:
        return set(field_paths(await stack.run(command)))

    await asyncio.gather(
        observations.sample(
            "statements response fields", STATEMENTS_REQUESTS, lambda source: _response_fields(stack, source, **ids)
        ),
        observations.sample("statements command fields", STATEMENTS_COMMANDS, command_fields),
    )


def _alert_entries(bodies: list[Any]) -> set[str]:
    """Return the fields of the bodies that a destination received, and each alert's labels and annotations."""
    entries = {f"field {path}" for body in bodies for path in field_paths(body)}
    for body in bodies:
        for alert in body if isinstance(body, list) else body.get("alerts", ()):
            labels = alert["labels"]
            prefix = f"{labels['alertname']} {alert.get('status', 'alert')}"
            entries |= {f"{prefix} label {name}" for name in labels}
            entries |= {f"{prefix} label {name}={labels[name]}" for name in STABLE_LABELS & labels.keys()}
            entries |= {f"{prefix} annotation {name}" for name in alert["annotations"]}
    return entries
