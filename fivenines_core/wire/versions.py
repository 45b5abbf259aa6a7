"""Sanitize the software versions that services report, and limit how many distinct ones are counted (pure)."""

VERSION_TEXT_MAX = 64
VERSIONS_MAX = 32
PERIOD_SECONDS = 1800
HEADER_VERSION_PREFIX = "header:"
"""The prefix of a version read from a check's ``version_header``.

Only the gate and deployments use such versions. No scope has one, because two services may have the same number.
"""


def version_text(text: str) -> str:
    """Return the short, printable form in which a version is counted, queried and shown."""
    return "".join(c if c.isprintable() else "?" for c in text.strip()[:VERSION_TEXT_MAX])


def is_from_header(stored: str) -> bool:
    """Return whether a series' version was read from a check's ``version_header``."""
    return stored.startswith(HEADER_VERSION_PREFIX)


def plain_version(stored: str) -> str:
    """Return a series' version as the service has reported it."""
    return stored.removeprefix(HEADER_VERSION_PREFIX)


def header_text(value: str) -> str:
    """Reinterpret a header value that was read as Latin-1 as UTF-8, which most servers send, if it is valid as such."""
    try:
        return value.encode("latin-1").decode()
    except UnicodeError:
        return value


class VersionLimiter:
    """Limits how many distinct software versions of one service are counted per half hour.

    Each version gets its own set of counters, and a misconfigured header may differ in every response.
    """

    def __init__(self) -> None:
        self._known: set[str] = set()
        self._period = 0.0

    def admit(self, text: str, at: float) -> str | None:
        """Return the version to count under, or None if it is empty or this period already has too many."""
        if at // PERIOD_SECONDS > self._period:
            self._period, self._known = at // PERIOD_SECONDS, set()
        version = text if text in self._known else version_text(text)
        if version and len(self._known) < VERSIONS_MAX:
            self._known.add(version)
        return version if version in self._known else None
