"""Running services with checks through the evaluator."""

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from tests.cfa.service_world import feed


def service(name: str, wait: float | None = None, interval: float = 1.0) -> MonitoredService:
    checks = {name: MonitoredCheck(id=name, interval_seconds=interval, timeout_seconds=2.0)}
    return MonitoredService(
        name=name, objective=0.9999, checks=checks, page_after_seconds=wait, probes_per_second=6 / interval
    )


def evaluator_of(*services: MonitoredService) -> Evaluator:
    return Evaluator(CfaConfig(inventory=Inventory({one.name: one for one in services})))


def run(seconds: int, down: dict[str, range], *services: MonitoredService) -> Evaluator:
    """Probe each service every second; it fails in the seconds that ``down`` gives."""
    evaluator, checks = evaluator_of(*services), {one.name: (one.name,) for one in services}
    for entry in feed(seconds, lambda second, name, *_: second in down.get(name, ()), checks):
        evaluator.step(entry)
    return evaluator
