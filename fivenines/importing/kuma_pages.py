"""Import the status pages of Uptime Kuma, which only its database has (pure)."""

from collections.abc import Mapping

from fivenines.importing.model import Entry, Findings, Page, Settings
from fivenines.importing.texts import literal


def import_pages(backup: Settings, entries: Mapping[str, Entry], file: str, findings: Findings) -> None:
    """Add a page for each of Kuma's. ``entries`` has the entry of each monitor by its id, except for groups."""
    for row in backup["statusPageList"]:
        slug = str(row.get("slug"))
        page = Page("kuma", slug, f"{file}:{row.get('id')}", title=literal(str(row.get("title") or slug)))
        findings.pages.append(page)
        with page.translating():
            if not row.get("published", True) or row.get("password"):
                raise ValueError("it is not public in Kuma, and here anybody who knows its address could read it")
            for section in _in_order(backup["sectionList"], "status_page_id", row["id"]):
                links = _in_order(backup["sectionMonitorList"], "group_id", section["id"])
                _add_section(page, literal(str(section["name"])), [str(link["monitor_id"]) for link in links], entries)
            page.notes.append("its description, icon, footer, style, domain names and incidents are not imported")


def _in_order(rows: list[Settings], column: str, wanted: object) -> list[Settings]:
    """Return the rows that have this value in a column, in the order in which Kuma shows them."""
    return sorted((row for row in rows if row.get(column) == wanted), key=lambda row: row.get("weight") or 0)


def _add_section(page: Page, heading: str, monitor_ids: list[str], entries: Mapping[str, Entry]) -> None:
    for monitor_id in monitor_ids:
        if monitor_id not in entries:
            # Kuma shows one line for a group. Its monitors' names may not be meant for the public.
            page.changes.append(f"a group of monitors under {heading} is not shown; add its services if you wish")
            continue
        page.sections.setdefault(heading, []).append(entries[monitor_id])
        entries[monitor_id].settings.setdefault("group", heading)
