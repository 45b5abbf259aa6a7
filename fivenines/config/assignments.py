"""Build the assignment that the centre hands to a joined location (pure)."""

from fivenines.config import Config
from fivenines.config.inventory import digest_of
from fivenines_core.wire.assignment import Assignment


def assignment_for(config: Config, location: str) -> Assignment:
    """Return the location's share of the checks. Its digest is the one in the inventory."""
    checks = [check.model_dump(mode="json") for check in config.canary.checks]
    return Assignment(location=location, digest=digest_of(config.canary), settings={"checks": checks})
