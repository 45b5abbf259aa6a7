"""Decide what to add to ``fivenines.yaml`` for the status pages, once the services have their names (pure)."""

from collections.abc import Callable

from fivenines.importing.model import Findings, Page, Settings

type Validate = Callable[[Settings], str | None]
"""Returns what is wrong with a configuration, or None."""
_ANY_CHECK = "https://service.example/"
"""Stands for each service while a page is validated by itself."""


def plan_pages(findings: Findings, existing: Settings, validate: Validate) -> Settings:
    """Return the sections ``console`` and ``status_pages``. A title or a page that the file has already is kept."""
    console = {}
    if findings.status_title and "status_title" not in existing.get("console", {}):
        console = {"status_title": findings.status_title}
        if problem := validate({"console": console}):
            findings.notes.append(f"the status page's title is not imported; {problem}")
            console = {}
    pages: Settings = {}
    for page in findings.pages:
        if page.omission:
            continue
        if page.name in existing.get("status_pages", {}) or page.name in pages:
            page.notes.append("the file has a page of this name already, which is kept as it is")
            continue
        with page.translating():
            pages[page.name] = _page_settings(page, validate)
            page.notes.append(f"anybody who can reach the console can read it at /status/for/{page.name}")
    return {"console": console, "status_pages": pages}


def _page_settings(page: Page, validate: Validate) -> Settings:
    """Return a page with those of its services that are imported. Raises ``ValueError`` if it is not valid."""
    by_heading = {}
    for heading, entries in page.sections.items():
        page.changes += [f"it lacks {entry.name}, which is left out" for entry in entries if entry.omission]
        if names := [entry.service for entry in entries if not entry.omission]:
            by_heading[heading] = names
    if not by_heading:
        raise ValueError("it shows no monitor that is imported")
    settings = {"title": page.title, "services": by_heading}
    services = {name: _ANY_CHECK for names in by_heading.values() for name in names}
    if problem := validate({"services": services, "status_pages": {page.name: settings}}):
        raise ValueError(problem)
    return settings
