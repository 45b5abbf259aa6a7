"""Read a CSV file of customers into the tree that the same customers would have in YAML (shell).

The line of each node is its row, so that all later errors name the row too.
"""

import re
import unicodedata
from collections.abc import Iterator
from contextlib import suppress
from itertools import zip_longest
from pathlib import Path

from fivenines.config.csv_table import Row, parse_table
from fivenines.config.customers import MAX_CUSTOMERS, CustomerSettings
from fivenines.config.dates import order_of, parse_date
from fivenines_core.io.encodings import FileError
from fivenines_core.io.text_file import read_text_file
from fivenines_core.io.variables import escape_variables
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.similar_names import similar_names

COLUMNS = {"contract_until" if key == "until" else key: key for key in ("name", *CustomerSettings.model_fields)}
"""The setting in each column. A spreadsheet's own column ``until`` may mean something else, and must end no contract."""
REQUIRED_COLUMNS = ("name", "sla", "services")
_WORKBOOK_SIGNATURES = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The first bytes of .xlsx, .ods and .numbers files, and those of .xls files."""
_ROUNDED_NUMBER = re.compile(r"\d([.,]\d+)?E\+\d+")


def read_customer_file(path: Path) -> tuple[Node, list[str]]:
    """Return the customers by name, and the warnings. Raises ``FileError``, or ``ValueError`` if it cannot be read."""
    file = str(path)
    if _is_workbook(path):
        raise FileError(file, 1, "this is a workbook; save its sheet as 'CSV UTF-8', and name that file")
    header, rows = parse_table(read_text_file(path), file, REQUIRED_COLUMNS)
    columns = [heading.lower() for heading in header.cells]
    for column in COLUMNS:
        if columns.count(column) > 1:
            raise FileError(file, header.number, f"there are two columns '{column}'; join them, or rename one")
    if not rows:  # a failed export must not remove every customer's page
        raise FileError(file, header.number, "no customer follows the header; add one, or remove the key customers")
    if len(rows) > MAX_CUSTOMERS:
        problem = f"there are more than {MAX_CUSTOMERS} customers; list only those who have an SLA"
        raise FileError(file, rows[MAX_CUSTOMERS].number, problem)

    cells_by_row = {row.number: _cells_by_column(row, columns, file) for row in rows}
    customers = _build_tree(cells_by_row, file)
    _unify_dates(customers)
    return customers, list(_column_warnings(header, file))


def _is_workbook(path: Path) -> bool:
    with suppress(OSError), path.open("rb") as file:  # reading its text reports the error
        return file.read(4) in _WORKBOOK_SIGNATURES
    return False


def _cells_by_column(row: Row, columns: list[str], file: str) -> dict[str, str]:
    """Return the filled cells of the known columns."""
    cells = {}
    for index, (column, cell) in enumerate(zip_longest(columns, row.cells, fillvalue="")):
        is_row_number = index == 0 and cell.isdigit()  # pandas and R write it without a heading
        if cell and not column and not is_row_number:
            remedy = "add a heading, or put quotes around a cell that has several entries"
            raise FileError(file, row.number, f"'{cell}' is in a column without a heading; {remedy}")
        if cell and column in COLUMNS:
            cells[column] = cell
    for column in REQUIRED_COLUMNS:
        if column not in cells:
            raise FileError(file, row.number, f"this row has no {column}; fill in the cell, or remove the row")
    return cells


def _build_tree(cells_by_row: dict[int, dict[str, str]], file: str) -> Node:
    customers: dict[str, Node] = {}
    first_rows: dict[str, int] = {}
    for row, cells in cells_by_row.items():
        # The address of the customer's status page follows from the name, and must not depend on how accents are coded.
        name = unicodedata.normalize("NFC", " ".join(cells["name"].split()))
        if _ROUNDED_NUMBER.fullmatch(name):
            raise FileError(file, row, f"the spreadsheet has rounded the name {name}; format the column as text")
        first_row = first_rows.setdefault(name.casefold(), row)
        if first_row != row:
            remedy = "keep one row, with all its services in one cell"
            raise FileError(file, row, f"the customer {name} is already in row {first_row}; {remedy}")
        # ${NAME} stays plain text, or whoever edits the spreadsheet could publish the secret in a variable.
        settings = {COLUMNS[key]: Node(file, row, escape_variables(cells[key])) for key in cells if key != "name"}
        customers[name] = Node(file, row, settings, key_lines=dict.fromkeys(settings, row))
    return Node(file, 1, customers, key_lines={name: node.line for name, node in customers.items()})


def _unify_dates(customers: Node) -> None:
    """Rewrite the dates as 2026-11-01, because only the whole file can tell what 11/01/2026 means."""
    dates = [day for each in customers.mapping().values() for key in ("since", "until") if (day := each.get(key))]
    order = order_of(day.text() for day in dates)
    for day in dates:
        with suppress(ValueError):  # validation reports it, with the file's other errors
            day.value = parse_date(day.text(), order).isoformat()


def _column_warnings(header: Row, file: str) -> Iterator[str]:
    unused = [column for column in COLUMNS if column not in map(str.lower, header.cells)]
    ignored = []
    for heading in header.cells:
        if heading and heading.lower() not in COLUMNS:
            similar = similar_names(heading, unused)
            ignored.append(f"'{heading}' (did you mean '{similar[0]}'?)" if similar else f"'{heading}'")
    if ignored:
        yield f"{file}:{header.number}: ignoring {', '.join(ignored)}; the known columns are {', '.join(COLUMNS)}"
