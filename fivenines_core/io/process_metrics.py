"""Process-wide Prometheus metrics (the build version), which each component exports beside its own (shell)."""

import os
from importlib.metadata import PackageNotFoundError, version

from prometheus_client import CollectorRegistry, Gauge

from fivenines_core.wire.versions import version_text


def _build_version() -> str:
    try:
        return version_text(os.environ.get("FIVENINES_VERSION", "")) or version("fivenines")
    except PackageNotFoundError:
        return "unknown"


VERSION = _build_version()
PROCESS = CollectorRegistry()
Gauge("fivenines_build_info", "Always 1", ("version",), registry=PROCESS).labels(VERSION).set(1)
