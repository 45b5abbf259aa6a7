"""One cause, one alert: a real Prometheus evaluates the rules and sends the alerts to a real Alertmanager."""

import asyncio
import contextlib
import itertools
import json
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.request import urlopen

import aiohttp
import pytest

from dashboards.build import PROVISIONING
from dashboards.rules import alerting, recording, services
from tests.dashboards.board_reader import Reader, backfill
from tests.dashboards.peers import program, prometheus
from tests.ports import free_port
from tests.processes import end

REGIONS = {
    # Failed share by zone or endpoint (the empty name: everywhere), and the alerts that people must get.
    "healthy": ({}, []),
    "zone-down": ({"az1": 1}, ["az1 1h"]),
    "endpoint-down": ({"fips": 1}, ["fips 1h"]),
    "one-path-down": ({"az2/fips": 1}, ["az2 1h"]),
    "all-down": ({"": 1}, ["region 1h"]),
    "all-hurt-and-a-zone-down": ({"": 0.3, "az1": 1}, ["region 1h"]),
    "two-causes": ({"az1": 1, "fips": 1}, ["az1 1h", "fips 1h"]),
    "slow-burn": ({"az3": 0.0005}, ["az3 3d"]),
    "ticket-beside-a-page": ({"az3": 0.0005, "fips": 1}, ["fips 1h"]),
}


def history(now: int) -> dict[str, dict[int, float]]:
    """Seventy minutes of probes, and the counts that the rules would have recorded for the long windows."""
    series, times = {}, range(now - 4200, now, 60)
    for region, zone, endpoint in itertools.product(REGIONS, ("az1", "az2", "az3"), ("standard", "fips", "ipv6")):
        bad = 10_000 * max(
            [0, *(share for place, share in REGIONS[region][0].items() if place in f"{zone}/{endpoint}")]
        )
        cell = f'region="{region}",zone="{zone}",endpoint="{endpoint}",operation="write"'
        for outcome, count in (("success", 10_000 - bad), ("timeout", bad)):
            name = f'{recording.ATTEMPTS}{{{cell},vantage="canary",recused="false",outcome="{outcome}"}}'
            series[name] = {at: count * i for i, at in enumerate(times)}
        for window, minutes in (("5m", 5), ("1h", 60)):
            series[f"{recording.bad('cell', window)}{{{cell}}}"] = dict.fromkeys(times, bad * minutes)
            series[f"{recording.valid('cell', window)}{{{cell}}}"] = dict.fromkeys(times, 10_000 * minutes)
    return series


@pytest.fixture
def alertmanager(tmp_path: Path) -> Iterator[str]:
    """The address of one that runs with the shipped configuration."""
    address = f"127.0.0.1:{free_port()}"
    files = [f"--config.file={PROVISIONING / 'alertmanager.yml'}", f"--storage.path={tmp_path}"]
    listen = [f"--web.listen-address={address}", "--cluster.listen-address="]
    with subprocess.Popen([program("prometheus-alertmanager", "alertmanager"), *files, *listen]) as process:
        yield address
        end(process)


def alerts(address: str) -> tuple[int, dict[str, list[str]]]:
    """How many alerts it has, and by region those that it would send."""
    held, sent = [], {region: [] for region in REGIONS}
    with contextlib.suppress(OSError), urlopen(f"http://{address}/api/v2/alerts", timeout=30) as answer:
        held = json.load(answer)
    for labels in (one["labels"] for one in held if not one["status"]["inhibitedBy"]):
        sent[labels["region"]].append(f"{labels.get('zone', labels.get('endpoint', 'region'))} {labels['long_window']}")
    return len(held), {region: sorted(found) for region, found in sent.items()}


@pytest.mark.slow
@pytest.mark.peer("alertmanager")
async def test_one_cause_is_one_alert(alertmanager: str, tmp_path: Path) -> None:
    """More than a hundred alerts fire; what remains names each cause once, with its fastest burn."""
    backfill(tmp_path, history(int(time.time())))
    rules = [rule for group in (*recording.groups(), *alerting.groups("99.99")) for rule in group["rules"]]
    # The first evaluation must come after Prometheus has found Alertmanager (5 s), or alerts are sent again only after a minute.
    rules = [rule | {"for": "8s"} if "BudgetBurn" in rule.get("alert", "") else rule for rule in rules]
    (tmp_path / "rules.yaml").write_text(json.dumps({"groups": [{"name": "all", "interval": "2s", "rules": rules}]}))
    config = {
        "rule_files": ["rules.yaml"],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]},
    }
    wanted = {region: sent for region, (_, sent) in REGIONS.items()}
    async with prometheus(json.dumps(config), tmp_path) as url:
        for _ in range(100):
            await asyncio.sleep(1)
            firing = len(Reader(url, time.time()).get("alerts")["alerts"])
            if alerts(alertmanager) == (firing, wanted):
                break
        assert alerts(alertmanager) == (firing, wanted)
        assert firing > 100


@pytest.mark.slow
@pytest.mark.peer("alertmanager")
async def test_a_fast_burn_holds_back_only_the_same_objective_of_the_same_service(alertmanager: str) -> None:
    """The page of ``pay`` hides neither its ticket about latency nor the page of ``shop``."""
    burning = {("pay", "availability"): "1h 6h 1d 3d", ("pay", "latency"): "1d 3d", ("shop", "availability"): "6h 3d"}
    firing = [
        {"labels": {"alertname": services.alert_name(account), "service": service, "long_window": window}}
        for (service, account), windows in burning.items()
        for window in windows.split()
    ]
    wanted = {("pay", "1h"), ("pay", "1d"), ("shop", "6h")}
    sent = set()
    url = f"http://{alertmanager}/api/v2/alerts"
    async with aiohttp.ClientSession() as session:
        for _ in range(200):
            await asyncio.sleep(0.1)
            with contextlib.suppress(aiohttp.ClientError):
                async with session.post(url, json=firing), session.get(url, params={"inhibited": "false"}) as answer:
                    sent = {(one["labels"]["service"], one["labels"]["long_window"]) for one in await answer.json()}
            if sent == wanted:
                break
    assert sent == wanted
