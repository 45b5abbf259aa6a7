"""The list of locations, from a real collector through the alarm engine to the command line's client."""

import asyncio
import time

import msgspec
import pytest

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.canary_report import CanaryReport, UnusableCheck
from fivenines_core.wire.series import Health
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.process_support import config_for
from tests.collector import samples

UNUSABLE = UnusableCheck(check="carts", reason="secret_missing", detail="KEY is not set")


@pytest.mark.slow
async def test_a_report_reaches_the_client_and_survives_a_reload(tmp_path):
    report = CanaryReport(version="1.2", digest="first", checks=0, unusable_count=1, unusable=(UNUSABLE,))
    health = Health(host="az1-canary-1", zone="az1", at=time.time(), untrusted=False, report=report)
    async with collector(tmp_path / "ledger") as ledger:
        assert (await ledger.post(msgspec.structs.replace(samples.make_batch(1), health=health)))[0] == 200
        for digest in ("first", "second"):
            inventory = Inventory(
                locations=("az1", "far"), joined=("far",), digests={"az1": digest}, endpoints={"carts": ()}
            )
            async with engine(config_for(tmp_path, ledger.base).model_copy(update={"inventory": inventory})) as config:
                client = AlarmEngineClient.from_config(config, timeout_seconds=60)
                async with asyncio.timeout(120):
                    while (fleet := await asyncio.to_thread(client.locations)).locations[0].state == "waiting":
                        await asyncio.sleep(0.02)
            az1, far = fleet.locations
            assert (az1.version, az1.unusable, az1.up_to_date) == ("1.2", (UNUSABLE,), digest == "first")
            assert (far.state, far.joined, far.assigned_checks, fleet.unwatched) == ("waiting", True, 1, ("carts",))
