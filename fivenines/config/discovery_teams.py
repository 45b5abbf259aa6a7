"""Find the teams that discovered services may page, although they own no service in the file (pure)."""

from fivenines.config.discover import Discover, owners_of_discovered
from fivenines.config.shorthand import Watched


def discovery_teams(discover: Discover | None, watched: Watched) -> frozenset[str]:
    """Return the teams that may own a discovered service, and those to which they escalate."""
    entries = discover.kubernetes if discover else ()
    named = owners_of_discovered(entries, watched.defaults.team)
    owners = {name: team for name, team in watched.teams.items() if name in named}
    steps = [step for team in owners.values() for step in team.escalate]
    return frozenset(owners).union(*(step.to for step in steps))
