"""Build the assignment that the centre hands to a joined location (shell)."""

import msgspec

from fivenines.config import Config
from fivenines_core.wire.assignment import Assignment


def assignment_for(config: Config, location: str) -> Assignment:
    """Return the location's share of the checks, without any secret. Its digest is the one in the inventory."""
    shares = config.shares(config.cfa.inventory)
    digest = config.cfa.inventory.digests.get(location) or shares.digest(location)
    return Assignment(location=location, digest=digest, settings=msgspec.to_builtins(shares.share(location)))
