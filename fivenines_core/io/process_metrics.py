"""Process-wide Prometheus metrics (the build version), which each component exports beside its own (shell)."""

import os

from prometheus_client import CollectorRegistry, Gauge

from fivenines_core.model.release import __version__
from fivenines_core.wire.versions import version_text

VERSION = version_text(os.environ.get("FIVENINES_VERSION", "")) or __version__
PROCESS = CollectorRegistry()
Gauge("fivenines_build_info", "Always 1", ("version",), registry=PROCESS).labels(VERSION).set(1)
