"""Build the assignment that the centre hands to a joined location (shell)."""

import msgspec

from fivenines.config import Config
from fivenines_core.wire.assignment import AssignedProbe, Assignment


def assignment_for(config: Config, location: str) -> Assignment:
    """Return the location's share of the checks, without any secret. Its digest is the one in the inventory."""
    shares = config.shares(config.cfa.inventory)
    digest = config.cfa.inventory.digests.get(location) or shares.digest(location)
    probed = config.canary.share_of(location)
    targets = (
        *(AssignedProbe(check.name, check.service or check.name, is_check=True) for check in probed.checks),
        *(AssignedProbe(endpoint.name, endpoint.service, is_check=False) for endpoint in probed.endpoints),
    )
    settings = msgspec.to_builtins(shares.share(location))
    return Assignment(location=location, digest=digest, settings=settings, targets=targets)
