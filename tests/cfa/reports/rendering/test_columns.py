"""The columns of the exported tables keep their positions, and no field is left out by mistake."""

from dataclasses import fields
from pathlib import Path

from cfa.reports.rendering.columns import TABLES, UTC_SUFFIX

ONLY_IN_JSON = {
    "is_unknown_decisive",
    "unwatched",
    "outages",
    "planned",
    "own_notes",
    "services_of_notes",
    "published",
    "cost",
    "earlier_titles",
    "uncounted_run",
    "has_open_run",
    "members",
}


def test_released_columns_keep_their_positions():
    for line in Path(__file__).with_name("released_columns.txt").read_text().splitlines():
        table, names = line.split(":")
        released = tuple(names.split())
        assert TABLES[table].columns[: len(released)] == released


def test_every_field_of_a_row_has_a_column():
    for table in TABLES.values():
        exported = {column.removesuffix(UTC_SUFFIX) for column in table.columns}
        assert {field.name for field in fields(table.row_type)} - ONLY_IN_JSON <= exported
