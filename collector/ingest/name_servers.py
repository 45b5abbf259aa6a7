"""Pass on what canaries say about the name servers of their machines, as an internal problem (shell)."""

from fivenines_core.io.name_servers import report_silence
from fivenines_core.wire.codec import Batch


class CanaryNameServers:
    """The silent name servers in each canary host's latest report."""

    def __init__(self) -> None:
        self._silent: dict[str, tuple[str, ...]] = {}

    def record_batch(self, batch: Batch) -> None:
        """Pass on only a change. A canary that looks up no names would contradict other processes on its machine."""
        report = batch.health.report if batch.health else None
        if report is None:
            return
        if self._silent.get(batch.host) != report.silent_name_servers:
            self._silent[batch.host] = report.silent_name_servers
            report_silence(report.machine, report.silent_name_servers)
