"""Lay out the list of customers as lines of a terminal (shell)."""

from collections.abc import Iterator, Sequence
from urllib.parse import urlencode

from fivenines.commands.display.plain_lines import WIDTH
from fivenines.commands.shared.output import align_columns
from fivenines_core.model import customer_wording
from fivenines_core.model.formatting import objective_percent
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.uptime_wording import uptime_text
from fivenines_core.wire.api_customers import CustomerLine, CustomerList, CustomerRow, MeasuredLine

HEADINGS = ("CUSTOMER", "TARGET", "UPTIME", "TIME LEFT", "CREDIT", "REPORT")


def customer_lines(listed: CustomerList) -> Iterator[str]:
    """Yield the table and its footnotes. A customer with several services has a line for each."""
    cells = [each for row in listed.customers for each in _cells(row, listed.period)]
    yield from _table([HEADINGS, *cells])
    lines = [line for row in listed.customers for line in row.lines]
    if any(line.uptime_estimated for line in lines):
        yield "~ means estimated."
    if any(customer_wording.lacks_data(row, line) for row in listed.customers for line in row.lines):
        yield "? means that there is no verdict. An uptime is that of the measured time."
    for line in (each for row in listed.customers for each in row.single_lines):
        if line.lacks_requests and not customer_wording.is_incomplete(line, listed.reading_past):
            yield one_line(f"{line.service}: {customer_wording.NO_REQUESTS}.")
    for state in ("changed", "cancelled"):
        if any(row.state == state for row in listed.customers):
            yield f"{state}: {customer_wording.EXPLANATIONS[state]}"
    if any(row.credit_differs and row.state == "sent" for row in listed.customers):
        yield "credit differs: Since the upgrade, the figures give another credit."
        yield f"To send a correction: fivenines customers send NAME --month {listed.period}"
    yield from refusal_lines(listed.customers)


def _cells(row: CustomerRow, period: str) -> Iterator[tuple[str, ...]]:
    """Yield a customer's rows of the table. A contract's period is named if it differs from the list's ``period``."""
    name = one_line(row.name if row.period == period else f"{row.name} ({row.period})")
    target = objective_percent(row.target)
    state = customer_wording.state(row)
    if len(row.lines) == 1:
        yield name, target, *_figures(row, row.lines[0]), state
        for member in row.lines[0].members:
            yield f"  {one_line(member.service)}", "", _uptime(member), "", "", ""
        return
    yield name, target, "", "", "", state
    for line in row.lines:
        yield f"  {one_line(line.service)}", "", *_figures(row, line), ""


def _figures(row: CustomerRow, line: CustomerLine) -> tuple[str, str, str]:
    uptime = _uptime(line)
    if customer_wording.lacks_data(row, line):
        uptime += "?"
    return uptime, customer_wording.time_left(line), customer_wording.credit(line)


def _uptime(line: MeasuredLine) -> str:
    uptime = uptime_text(line)
    return f"~{uptime}" if line.uptime_estimated and not line.has_only_failures else uptime


def _table(rows: Sequence[tuple[str, ...]]) -> Iterator[str]:
    """Yield the aligned rows. A long name gets its own line instead of being cut, since users type it in commands."""
    names = [row[0] for row in rows]
    figures = align_columns([row[1:] for row in rows])
    room = WIDTH - 2 - max(map(len, figures))
    name_width = min(room, max(map(len, names)))
    for name, rest in zip(names, figures, strict=True):
        if len(name) > name_width:
            yield name
            yield f"{' ' * name_width}  {rest}"
        else:
            yield f"{name.ljust(name_width)}  {rest}"


def refusal_lines(rows: Sequence[CustomerRow]) -> Iterator[str]:
    """Yield each address that was not reached, with the reason."""
    for row in rows:
        if row.unreached:
            for address, reason in row.sent[-1].refused.items():
                yield one_line(f"Refused: {address} of {row.name}: {reason}")


def link_lines(rows: Sequence[CustomerRow], console_url: str) -> Iterator[str]:
    """Yield the addresses of each customer's status page, and of their report in the console."""
    for row in rows:
        query = urlencode({"customer": row.name, "period": row.period})
        yield one_line(f"{row.name}: {row.title}")
        yield f"  page    {row.page_url or 'none, because the customer was removed'}"
        yield f"  report  {console_url.rstrip('/')}/customers/report?{query}"
