"""The rows of a tenant's screen add up to its downtime."""

import io

from rich.console import Console

from fivenines.commands.display.part_views import MAX_OUTAGES, render_part
from fivenines_core.wire.api_parts import PartOutage, PartWithOutages


def test_the_outages_that_do_not_fit_are_added_up():
    outage = PartOutage(
        kind="outage", began_at=0, ended_at=60, downtime_seconds=3, summary="[b] failed", seen_by=("servers",)
    )
    names = {"service": "api", "label": "tenant", "part": "elm"}
    part = PartWithOutages(
        **names, objective=0.999, at=60, counted_at=60, outages=[outage] * (MAX_OUTAGES + 2), scattered_seconds=4
    )
    text = io.StringIO()
    Console(file=text, width=80).print(render_part(part))
    assert text.getvalue().count("  00:00:00 UTC   3 s   [b] failed for 1 min (servers)") == MAX_OUTAGES
    assert "and 6 s in earlier outages and 4 s in scattered failed requests" in text.getvalue()
