"""Remove the fields of a batch that a collector of an older version refuses, so that it stores the results (pure)."""

from collections.abc import Container
from dataclasses import replace

import msgspec
from msgspec import structs

from fivenines_core.wire.codec import Batch

NEWER_FIELDS = {"attributes": "response excerpts", "report": "the canary's version and configuration"}
"""The fields that a batch can do without, and what each holds."""


def refused_field(error: bytes) -> str | None:
    """Return the field of ``NEWER_FIELDS`` that a collector's error names as unknown or as the place of the fault."""
    if b"$.health.report" in error:
        return "report"
    return next((name for name in NEWER_FIELDS if f"unknown field `{name}`".encode() in error), None)


def without_fields(batch: Batch, names: Container[str]) -> Batch:
    """Return the batch without these fields of ``NEWER_FIELDS``."""
    readings, health = batch.readings, batch.health
    if "attributes" in names:
        readings = tuple(
            replace(reading, failures=tuple(structs.replace(failure, attributes=None) for failure in reading.failures))
            for reading in readings
        )
    if "report" in names and health is not None:
        health = structs.replace(health, report=None)
    return msgspec.structs.replace(batch, readings=readings, health=health)
