"""Run a scenario: canaries, collector and alarm engine together in virtual time (pure)."""

import math
from dataclasses import dataclass
from operator import attrgetter

from canary.schedule.plan import hosts
from cfa.engine.evaluator import Evaluator
from tests.simulated_monitor.canary import Canary, Probe
from tests.simulated_monitor.center import TICK_SECONDS, CheckEvaluator, Collector, Engine
from tests.simulated_monitor.clock import VirtualClock
from tests.simulated_monitor.faults import Message, Network
from tests.simulated_monitor.scenario import Scenario, service_name

SETTLE_SECONDS = 15.0
"""How long a service is still simulated after its last probe of a fault can have ended."""


@dataclass(frozen=True, slots=True)
class Run:
    """What happened in a scenario: the messages to people, the probes, and the evaluator at the end."""

    messages: list[Message]
    probes: list[Probe]
    evaluator: Evaluator


def simulate(scenario: Scenario, *, fast: bool = False) -> Run:
    """Run a scenario to its end.

    With ``fast``, a service is simulated only around its faults and while it has retries or an open incident.
    Its successes in between are reported as one count, and the evaluator runs no detector but that for checks.
    """
    return _World(scenario, fast=fast).run()


class _World:
    def __init__(self, scenario: Scenario, *, fast: bool) -> None:
        self._scenario = scenario
        self._config = config = scenario.config()
        self._clock = clock = VirtualClock()
        self._engine = Engine(config, clock, CheckEvaluator if fast else Evaluator)
        self._collector = Collector(config, clock, self._engine)
        self._needed_until = [0.0 if fast else math.inf] * len(scenario.services)
        network = Network(scenario.faults, scenario.seed)
        self._canaries = [
            Canary(config.canary, host, clock, network, send=self._collector.receive, is_quiet=self._is_quiet)
            for host in hosts(config.canary)
        ]
        self._collector.listeners += [canary.confirm for canary in self._canaries]

    def run(self) -> Run:
        scenario, clock = self._scenario, self._clock
        for service in range(len(scenario.services)):
            self._plan_wakeups(service)
        for canary in self._canaries:
            clock.call_at(0.0, canary.start)
        for restart in scenario.restarts:
            component = {
                "canary": self._canaries[restart.location],
                "collector": self._collector,
                "engine": self._engine,
            }[restart.component]
            clock.call_at(restart.start, component.stop)
            clock.call_at(restart.end, component.start)
            for tick in range(math.ceil((restart.end - restart.start) / TICK_SECONDS) + 1):
                clock.call_at(restart.start + tick * TICK_SECONDS, self._engine.tick)
        for silence in scenario.silences:
            clock.call_at(silence.start, self._engine.silence, silence)
        clock.run(scenario.seconds)
        probes = sorted((probe for canary in self._canaries for probe in canary.probes), key=attrgetter("started"))
        return Run(self._engine.messages, probes, self._engine.evaluator)

    def _plan_wakeups(self, service: int) -> None:
        """Simulate the service at the start of the world, and from two intervals before each of its faults."""
        (check,) = self._config.cfa.inventory.services[service_name(service)].checks.values()
        periods = [(fault.start, fault.end) for fault in self._scenario.faults if fault.service in (service, None)]
        for start, end in [(0.0, 0.0), *periods]:
            until = end + check.interval_seconds + check.timeout_seconds + SETTLE_SECONDS
            self._clock.call_at(start - 2 * check.interval_seconds - 1.0, self._wake, service, until)

    def _wake(self, service: int, until: float) -> None:
        self._needed_until[service] = max(self._needed_until[service], until)
        for canary in self._canaries:
            canary.resume(service)

    def _is_quiet(self, service: int) -> bool:
        return self._clock.now > self._needed_until[service] and not self._engine.has_open_incident(service)
