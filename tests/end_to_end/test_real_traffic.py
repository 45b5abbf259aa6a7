"""Faults of real traffic page once, name the right place, and cost the downtime that the callers had.

One fivenines watches several copies of an API (`tenant_api.py`) through checks, servers and clients, and each copy gets
one fault. The truth is the callers' own log: failed requests, divided by the requests of a second.

Every copy also has 0.2 % of errors, and a route that has always failed, as an earlier hour in the ledger shows.
"""

import asyncio
import contextlib
import json
import re
import signal
import time
from collections.abc import Awaitable, Callable, Collection
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from fivenines import analysis
from fivenines_core.wire.interval import INTERVAL_SECONDS
from tests.collector.past_requests import write_past_requests
from tests.end_to_end.conftest import start
from tests.end_to_end.tenant_api import (
    BROKEN_ROUTE,
    HEALTH,
    PARTS,
    REQUESTS_PER_SECOND,
    TENANTS,
    USUAL_SHARE,
    USUAL_SHARES,
    TenantApi,
)
from tests.ports import free_port
from tests.site import Site, site

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="traffic"), pytest.mark.peer("haproxy")]

TRIAL_SECONDS = 420
MAX_DELAY_SECONDS = {"page": 60, "ticket": 90}
Body = dict[str, Any]


def title_of(body: Body) -> str:
    return body["commonAnnotations"]["title"]


def is_about_standing_errors(body: Body) -> bool:
    return any(each["traffic"] and each["traffic"]["is_standing"] for each in body["incident"]["affected"])


@dataclass(frozen=True)
class Fault:
    """A fault, with its times in seconds from the start of the trial, and what its message must say."""

    name: str
    service: str
    begins_at: int
    seconds: int
    cause: Callable[[TenantApi], Awaitable[None]]
    severities: tuple[str, ...] = ("page",)
    sources: tuple[str, ...] = ("clients", "servers")
    status: int = 500
    tenant: str | None = None
    zone: str | None = None
    version: str | None = None
    observed_until: int = TRIAL_SECONDS

    def __str__(self) -> str:
        return self.name


ONE_TENANT = Fault("smallest tenant 100 %", "billing", 111, 100, lambda api: api.fail(1.0, "elm"), tenant="elm")
# Failures begin well over ten seconds apart, or they would share a page.
COUNTED = [
    Fault(
        "balancer drops 20 %",
        "gateway",
        30,
        120,
        TenantApi.drop_a_fifth,
        sources=("clients",),
        status=503,
        observed_until=210,
    ),
    Fault(
        "2 % for everybody",
        "search",
        57,
        180,
        lambda api: api.fail(0.02, *TENANTS, HEALTH),
        severities=("page", "ticket"),
    ),
    Fault("5 % of real requests", "orders", 84, 180, lambda api: api.fail(0.05, *TENANTS)),
    ONE_TENANT,
    Fault(
        "bad version in az1", "photos", 138, 100, lambda api: api.deploy_bad_version("az1"), zone="az1", version="v2"
    ),
    Fault("5 % after the balancer", "gateway", 210, 120, lambda api: api.fail(0.05, *TENANTS)),
]
SLOW = Fault("az2 slow", "music", 40, 120, lambda api: api.slow_down("az2"), severities=("ticket",), zone="az2")
RESTART = Fault("replica restarts", "wiki", 170, 0, lambda api: api.replicas["az3"].restart("v1"))
OUTAGE = Fault("everything fails", "forum", 265, 45, lambda api: api.fail(1.0, *TENANTS, HEALTH))
ANNOUNCED = [*COUNTED, SLOW, OUTAGE]
FAULTS = [*ANNOUNCED, RESTART]


@dataclass
class Outcome:
    """What came of a fault. Each message is given with the seconds since the fault began."""

    true_seconds: float
    charged_seconds: float
    tenants_seconds: dict[str, float]
    tenants_true_seconds: dict[str, float]
    tenants_earlier_seconds: dict[str, float]
    messages: list[tuple[float, Body]] = field(repr=False)

    @property
    def announcements(self) -> list[tuple[float, Body]]:
        """The pages, and the first message of each ticket."""
        return [
            (delay, body)
            for delay, body in self.messages
            if body["notify"] == "trigger" or body["notice"].endswith("/ticket/1")
        ]

    @property
    def all_clear_seconds(self) -> list[int]:
        """The length that each all-clear gives."""
        titles = [title_of(body) for _, body in self.messages if body["status"] == "resolved"]
        lengths = [re.search(r"after (?:(\d+) min)? ?(?:(\d+) s)?", title) for title in titles]
        return [60 * int(length[1] or 0) + int(length[2] or 0) for length in lengths if length]


@dataclass
class Trial:
    """The running services, with the webhook and the API of the fivenines that watches them."""

    apis: dict[str, TenantApi]
    hook: Site
    engine_port: int
    began_at: float = field(default_factory=time.monotonic)

    async def run(self) -> dict[Fault, Outcome]:
        """Cause all faults side by side, under load."""
        async with asyncio.TaskGroup() as tasks:
            loads = [tasks.create_task(api.callers.run()) for api in self.apis.values()]
            outcomes = await asyncio.gather(*map(self._observe, FAULTS))
            for load in loads:
                load.cancel()
        return dict(zip(FAULTS, outcomes, strict=True))

    async def _observe(self, fault: Fault) -> Outcome:
        api = self.apis[fault.service]
        await asyncio.sleep(self.began_at + fault.begins_at - time.monotonic())
        tenants_before = await self._downtime_of_tenants(fault.service)
        observed_from = time.monotonic()
        charged_before = await self._downtime(fault.service)
        failures_before = api.callers.failed.copy()
        posts_before = len(self.hook.posts)
        await fault.cause(api)
        failing_since = time.monotonic()
        await asyncio.sleep(fault.seconds)
        await api.mend()
        await asyncio.sleep(self.began_at + fault.observed_until - time.monotonic())
        failed = api.callers.failed - failures_before
        charged = await self._downtime(fault.service) - charged_before
        # The usual errors are taken off both sides, so that they do not widen the tolerances.
        usual_seconds = USUAL_SHARE * (time.monotonic() - observed_from)
        tenants_after = await self._downtime_of_tenants(fault.service)
        return Outcome(
            true_seconds=failed.total() / REQUESTS_PER_SECOND - usual_seconds,
            charged_seconds=charged - usual_seconds,
            messages=[
                (at - failing_since, body)
                for at, body in self.hook.posts[posts_before:]
                if fault.service in title_of(body) and not is_about_standing_errors(body)
            ],
            tenants_seconds={name: tenants_after[name] - tenants_before[name] for name in TENANTS},
            tenants_true_seconds={name: failed[name] / rate for name, rate in TENANTS.items()},
            tenants_earlier_seconds=tenants_before,
        )

    async def _downtime_of_tenants(self, service: str) -> dict[str, float]:
        """Return each tenant's downtime, once the engine has computed it afresh."""
        asked_at = time.time()
        async with asyncio.timeout(60):
            while True:
                url = f"http://127.0.0.1:{self.engine_port}/v1/services/{service}/parts"
                async with aiohttp.request("GET", url) as response:
                    body = await response.json()
                if (body["computed_at"] or 0) >= asked_at:
                    return {line["part"]: line["downtime_seconds"] for line in body["parts"] if line["part"] in TENANTS}
                await asyncio.sleep(0.5)

    async def _downtime(self, service: str) -> float:
        """Return a service's downtime. It is unknown until the engine has read the ledger for the first time."""
        async with asyncio.timeout(10):
            while True:
                async with aiohttp.request(
                    "GET", f"http://127.0.0.1:{self.engine_port}/v1/services/{service}"
                ) as response:
                    seconds = (await response.json())["downtime_seconds"]
                if seconds is not None:
                    return seconds
                await asyncio.sleep(0.5)


def write_history(folder: Path, services: Collection[str]) -> None:
    """Give the ledger an earlier hour with the usual errors."""
    counts = {}
    for part, rate in PARTS.items():
        requests = rate * INTERVAL_SECONDS
        bad = round(requests * USUAL_SHARES[part])
        counts |= {f"{service}/{part}": (requests - bad, bad) for service in services}
    hour = (int(time.time()) // 3600 - 2) * 3600
    write_past_requests(folder / ".fivenines/collector", range(hour, hour + 3600, INTERVAL_SECONDS), counts)


async def run_trial(folder: Path, hook: Site) -> dict[Fault, Outcome]:
    apis = {service: TenantApi(folder / service) for service in sorted({fault.service for fault in FAULTS})}
    async with contextlib.AsyncExitStack() as cleanup:
        config = {
            "services": {name: await cleanup.enter_async_context(api.running()) for name, api in apis.items()},
            "notify": {"webhook": hook.url()},
            "canary": {"admin_ports": {"local": free_port()}},
            **{component: {"port": free_port()} for component in ("collector", "cfa", "console")},
        }
        (folder / "fivenines.yaml").write_text(json.dumps(config), encoding="utf-8")
        write_history(folder, apis)
        fivenines = await asyncio.to_thread(start, folder)
        cleanup.push_async_callback(asyncio.to_thread, fivenines.stop, signal.SIGTERM)
        return await Trial(apis, hook, config["cfa"]["port"]).run()


def table_of(outcomes: dict[Fault, Outcome]) -> str:
    lines = [f"{'fault':<24}{'true s':>8}{'charged s':>11}{'lasted s':>10}{'all-clear s':>13}  announced"]
    for fault, outcome in outcomes.items():
        lengths = ", ".join(map(str, outcome.all_clear_seconds))
        announced = "; ".join(
            f"{body['incident']['severity']} at {delay:.0f} s: {title_of(body)}"
            for delay, body in outcome.announcements
        )
        figures = f"{outcome.true_seconds:>8.1f}{outcome.charged_seconds:>11.1f}{fault.seconds:>10}{lengths:>13}"
        lines.append(f"{fault.name:<24}{figures}  {announced}")
        lines.append("    " + ", ".join(f"{name} {seconds:.1f} s" for name, seconds in outcome.tenants_seconds.items()))
    return "\n".join(lines)


@pytest.fixture(scope="module")
def hook():
    with site() as served:
        yield served


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("traffic")


@pytest.fixture(scope="module")
def outcomes(folder, hook):
    return asyncio.run(run_trial(folder, hook))


def test_the_sum_of_the_downtimes_is_within_a_tenth(outcomes, capsys):
    with capsys.disabled():
        print(f"\n{table_of(outcomes)}")
    # The total outage is left out, because it is long enough to hide the errors of the others.
    partial = [outcome for fault, outcome in outcomes.items() if fault is not OUTAGE]
    true_seconds = sum(outcome.true_seconds for outcome in partial)
    assert sum(outcome.charged_seconds for outcome in partial) == pytest.approx(true_seconds, rel=0.1)


@pytest.mark.parametrize("fault", FAULTS, ids=str)
def test_the_downtime_is_within_a_fifth_or_two_seconds(outcomes, fault):
    assert outcomes[fault].charged_seconds == pytest.approx(outcomes[fault].true_seconds, rel=0.2, abs=2)


def test_the_smallest_tenants_fault_is_charged_to_it_and_to_no_other(outcomes):
    true_seconds = outcomes[ONE_TENANT].tenants_true_seconds
    expected = {name: pytest.approx(seconds, abs=0.5) for name, seconds in true_seconds.items()}
    expected["elm"] = pytest.approx(ONE_TENANT.seconds, rel=0.2)
    assert outcomes[ONE_TENANT].tenants_seconds == expected


def test_only_the_smallest_tenant_misses_the_weeks_objective(outcomes, folder):
    week = analysis.from_files(folder / ".fivenines").parts(start=time.time() - 7 * 86_400)
    missed = week[(week.service == ONE_TENANT.service) & (week.uptime_verdict == "missed")]
    assert sorted(missed.part) == ["elm", BROKEN_ROUTE]
    outcome = outcomes[ONE_TENANT]
    charged = outcome.tenants_earlier_seconds["elm"] + outcome.tenants_seconds["elm"]
    assert missed[missed.part == "elm"].downtime_seconds.item() == pytest.approx(charged, abs=1)


def test_an_outage_that_all_sources_see_is_charged_once_to_each_tenant(outcomes):
    assert outcomes[OUTAGE].tenants_seconds == pytest.approx(dict.fromkeys(TENANTS, OUTAGE.seconds), rel=0.2)


@pytest.mark.parametrize("fault", ANNOUNCED, ids=str)
def test_a_fault_is_announced_once_and_in_time(outcomes, fault):
    ((delay, body),) = outcomes[fault].announcements
    severity = body["incident"]["severity"]
    assert severity in fault.severities
    assert delay <= MAX_DELAY_SECONDS[severity]
    assert title_of(body).startswith(fault.service)
    assert body["incident"]["scope"].get("zone") == fault.zone


@pytest.mark.parametrize("fault", COUNTED, ids=str)
def test_the_message_names_the_sources_and_the_part(outcomes, fault):
    _, body = outcomes[fault].announcements[0]
    (affected,) = body["incident"]["affected"]
    traffic = affected["traffic"]
    assert tuple(sorted(source["name"] for source in traffic["sources"])) == fault.sources
    assert (traffic["only_part"], traffic["zone"], traffic["version"]) == (fault.tenant, fault.zone, fault.version)
    for word in filter(None, (*fault.sources, fault.tenant, fault.zone, fault.version)):
        assert word in body["commonAnnotations"]["description"]
    assert f"mostly HTTP {fault.status}" in body["commonAnnotations"]["description"]
    assert BROKEN_ROUTE not in body["commonAnnotations"]["description"]


def test_a_dead_tenants_page_has_its_name_and_its_cost(outcomes):
    _, body = outcomes[ONE_TENANT].announcements[0]
    assert title_of(body) == "billing: tenant elm is down"
    assert re.search(r"elm \d+ s \(30-day budget: 4 min 19 s\); the service", body["commonAnnotations"]["description"])


@pytest.mark.parametrize("fault", ANNOUNCED, ids=str)
def test_the_all_clear_gives_the_length_within_twenty_seconds(outcomes, fault):
    assert outcomes[fault].all_clear_seconds == [pytest.approx(fault.seconds, abs=20)]


def test_an_outage_that_all_sources_see_does_not_wait_for_the_counts(outcomes):
    delay, _ = outcomes[OUTAGE].announcements[0]
    assert delay < 15


def test_a_restart_behind_the_balancer_sends_nothing(outcomes):
    assert outcomes[RESTART].messages == []


def test_every_message_is_about_one_fault(outcomes, hook):
    about_faults = [body["notice"] for outcome in outcomes.values() for _, body in outcome.messages]
    assert sorted(about_faults) == sorted(
        body["notice"] for _, body in hook.posts if not is_about_standing_errors(body)
    )


@pytest.mark.usefixtures("outcomes")
def test_the_usual_errors_are_at_most_one_ticket_for_each_service(hook):
    tickets = [body["incident"] for _, body in hook.posts if is_about_standing_errors(body)]
    assert {(ticket["severity"], ticket["state"]) for ticket in tickets} == {("ticket", "open")}
    assert len(tickets) == len({ticket["scope"]["service"] for ticket in tickets})
