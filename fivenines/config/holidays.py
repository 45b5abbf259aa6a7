"""Warn of an SLA's holidays that have run out, or whose year seems mistyped (pure).

Old holidays are no mistake in themselves, because old statements are computed with them. But a year without any holiday
suggests that the list has run out, or that an earlier date has the wrong year.
"""

import datetime as dt
from collections.abc import Iterator, Mapping, Sequence

from fivenines.config.slas import SlaSettings
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.formatting import join_names


def holiday_warnings(tree: Node, slas: Mapping[str, SlaSettings], year: int) -> Iterator[str]:
    """Yield the warnings for the running ``year``."""
    for name, sla in slas.items():
        for doubt in _doubts(sla.holidays, year):
            path, node, _ = locate(("slas", name, "holidays"), tree)
            yield node.message(path, doubt)


def _doubts(holidays: Sequence[dt.date], year: int) -> Iterator[str]:
    years = {day.year for day in holidays}
    if not years or min(years) == year + 1:  # a contract may begin next year
        return
    if year not in years:
        yield f"none is in {year}, so this year's holidays count like any other day; add them, and keep the old ones"

    # Go back from the latest year so far, for as long as each has a holiday.
    first_year = max((each for each in years if each <= year), default=year)
    while first_year - 1 in years:
        first_year -= 1
    if strays := [str(day) for day in holidays if day.year < first_year]:
        yield f"check the year of {join_names(strays)}, because no holiday follows in {first_year - 1}"
