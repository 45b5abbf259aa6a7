"""Lay out the result of an import for the terminal and as JSON (pure)."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from fivenines.config.additions import add_sections
from fivenines.importing.model import Entry, Findings, Item, Settings
from fivenines.importing.texts import one_or_list
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import one_line

MAX_NAMES_IN_NOTE = 3
MAX_REPEATS = 2
"""A reason that holds for more items than this is given once, as a footnote."""
_STATUSES = ("same", "changed", "left out")


def _clean(text: str) -> str:
    """Make text from another tool's file safe to print."""
    return one_line(without_secrets(text))


def report_json(findings: Findings) -> dict[str, Any]:
    """Return the checks, destinations, notes and problems as JSON values."""

    def item_json(item: Item) -> dict[str, Any]:
        return {
            "tool": item.tool,
            "name": _clean(item.name),
            "source": item.origin,
            "status": item.status,
            "reasons": [_clean(reason) for reason in item.reasons],
            "notes": [] if item.omission else [_clean(note) for note in dict.fromkeys(item.notes)],
        }

    counts = Counter(entry.status for entry in findings.entries)
    return {
        "counts": {status: counts[status] for status in _STATUSES},  # type: ignore[index]
        "checks": [
            item_json(entry) | {"service": None if entry.omission else entry.service, "present": entry.present}
            for entry in findings.entries
        ],
        "destinations": [item_json(destination) for destination in findings.destinations],
        "status_pages": [item_json(page) for page in findings.pages],
        "discover": _discover_section(findings) if findings.discover else None,
        "notes": [_clean(note) for note in dict.fromkeys(findings.notes)],
        "problems": [_clean(problem) for problem in findings.problems],
    }


def report_lines(findings: Findings) -> Iterator[str]:
    """Yield a line for each check and destination with its reasons below it, then the notes and the totals."""
    yield from _table(findings.entries)
    if findings.destinations:
        yield from ("", "Notifications:", *_table(findings.destinations))
    if findings.pages:
        yield from ("", "Status pages:", *_table(findings.pages))
    if notes := list(_notes(findings)):
        yield from ("", "Notes:", *(f"  {_clean(note)}" for note in notes))
    if findings.discover:
        yield from _discovery_advice(findings)
    counts, total = Counter[str](entry.status for entry in findings.entries), len(findings.entries)
    yield ""
    yield f"{total} check{'' if total == 1 else 's'}: {', '.join(f'{counts[status]} {status}' for status in _STATUSES)}."


def _discover_section(findings: Findings) -> Settings:
    """Return the section that finds what the cluster's generators found. The domains may be only an example."""
    entries: list[Settings] = []
    for choice in findings.discover:
        entry = {"domains": list(findings.domains) or ["example.org"]} | choice
        if entry not in entries:
            entries.append(entry)
    return {"kubernetes": one_or_list(entries)}


def _discovery_advice(findings: Findings) -> Iterator[str]:
    remedy = "check its domains" if findings.domains else "put your own domains in place of example.org"
    yield ""
    yield "The checks that are generated in your cluster are NOT imported. To watch the hosts of its Ingresses and"
    yield f"HTTPRoutes, and be paged for each, add this to the file, and {remedy}:"
    yield ""
    yield from add_sections("", {"discover": _discover_section(findings)}).splitlines()


def _label(item: Item) -> str:
    return item.service if isinstance(item, Entry) and not item.omission else _clean(item.name)


def _table(items: Sequence[Item]) -> Iterator[str]:
    width = max((len(_label(item)) for item in items), default=0)
    uses = Counter(reason for item in items for reason in item.reasons)
    repeated = [reason for reason, count in uses.items() if count > MAX_REPEATS]
    footnotes = {reason: f"[{number}]" for number, reason in enumerate(repeated, 1)}
    for item in items:
        present = "  (already in the file)" if isinstance(item, Entry) and item.present else ""
        marks = "".join(f" {footnotes[reason]}" for reason in item.reasons if reason in footnotes)
        yield f"{item.status:<9} {_label(item):<{width}}  {one_line(item.origin)}{marks}{present}"
        yield from (f"{'':<11} {_clean(reason)}" for reason in item.reasons if reason not in footnotes)
    if footnotes:
        yield ""
        yield from (f"{mark} {_clean(reason)}" for reason, mark in footnotes.items())


def _notes(findings: Findings) -> Iterator[str]:
    """Yield each note once, prefixed with the names of the items that it concerns, and then the general notes."""
    labels: dict[str, list[str]] = {}
    for item in (*findings.entries, *findings.destinations, *findings.pages):
        if item.omission:
            continue
        for note in dict.fromkeys(item.notes):
            labels.setdefault(note, []).append(_label(item))
    for note, names in labels.items():
        subject = ", ".join(names) if len(names) <= MAX_NAMES_IN_NOTE else f"{names[0]} and {len(names) - 1} others"
        yield f"{subject}: {note}"
    yield from dict.fromkeys(findings.notes)
