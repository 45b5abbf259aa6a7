"""Name the runs of failures that make customers' verdicts doubtful. They are for the operator only (pure)."""

from collections.abc import Iterator, Mapping, Sequence

from fivenines.commands.display.plain_lines import some_of
from fivenines_core.model.customer_wording import open_run, uncounted_run
from fivenines_core.model.gap_wording import MAX_NAMED
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_customers import CustomerRow


def run_notes(rows: Sequence[CustomerRow]) -> Iterator[str]:
    """Yield a note on the first few uncounted runs and open runs, and sum up the rest."""
    lines = [(row, line) for row in rows for line in row.single_lines]
    uncounted = {line.service: uncounted_run(row, line) for row, line in lines if line.uncounted_run}
    still_open = {line.service: open_run(line) for _, line in lines if line.has_open_run}
    yield from _first_few(uncounted, "Others with a long time in which no request succeeded")
    yield from _first_few(still_open, "Others whose last request failed")


def _first_few(notes: Mapping[str, str], others: str) -> Iterator[str]:
    names = list(notes)
    for name in names[:MAX_NAMED]:
        yield one_line(notes[name])
    if rest := names[MAX_NAMED:]:
        yield f"{others}: {some_of(rest)}."
