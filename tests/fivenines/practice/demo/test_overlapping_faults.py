"""Two faults that act on the same process."""

from unittest.mock import Mock

from cluster.config.topology import build
from cluster.faults.fault import Fault
from fivenines.config import Config
from fivenines.practice.demo.fault_control import FaultControl
from fivenines.practice.demo.supervisor import Supervisor


async def test_a_zone_stays_frozen_until_its_last_pause_is_removed() -> None:
    config = Config()
    supervisor = Mock(Supervisor)
    faults = FaultControl(config, build(config.cluster, single=False), supervisor, {})
    pause = Fault.model_validate({"kind": "pause", "zone": "az1"})
    first = await faults.add(pause, None)
    second = await faults.add(pause, None)
    await faults.remove(first.id)
    supervisor.thaw.assert_not_called()
    await faults.remove(second.id)
    supervisor.thaw.assert_called_once_with("zone-az1")
