"""Keep every service's monitor, and know which of them need evaluating (pure)."""

from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service.monitor import MonitorState, ServiceMonitor
from cfa.detectors.checks.detector import CheckDetector
from fivenines_core.wire.marks import NEVER


class Monitors:
    """The monitors, by service."""

    def __init__(self, checks: CheckDetector) -> None:
        self._create_votes = checks.create_votes
        self._environment = checks.environment
        self.known: dict[str, ServiceMonitor] = {}
        self.active: dict[str, ServiceMonitor] = {}
        """The monitors with a recent failure or an open alert. The others are *quiet*, and need no evaluation."""

    def of(self, name: str) -> ServiceMonitor:
        """Return a service's monitor, creating it if it is new."""
        return self.known.get(name) or self.add(name, MonitorState())

    def add(self, name: str, state: MonitorState) -> ServiceMonitor:
        """Create a service's monitor with this state."""
        monitor = ServiceMonitor(self._create_votes(name, state.votes), state)
        self.known[name] = monitor
        if not monitor.is_quiet:
            self.active[name] = monitor
        return monitor

    def now(self) -> float:
        """Return the time of the latest report of any canary, which serves as the clock for checks."""
        return self._environment.attendance.reported_at

    def healthy_at(self, alert: Alert) -> float:
        """Return when an alert's failing targets last had a success, or the alert's start if that is earlier."""
        if alert.only_traffic:
            return alert.started_at
        targets = self.of(alert.service).votes.targets(alert.targets).values()
        votes = [vote for target in targets for vote in target.votes.values()]
        last_success_at = max((vote.good_at for vote in votes), default=NEVER)
        return min(alert.started_at, last_success_at)

    def alerts(self) -> list[Alert]:
        """Return the open alerts of all services."""
        return [alert for name in sorted(self.active) for alert in self.active[name].alerts]
