"""Metrics of the process itself, which every part in it shows beside its own (shell; a contract module)."""

from prometheus_client import CollectorRegistry

PROCESS = CollectorRegistry()
