"""Software versions as services report them: short printable texts, and few of them (pure; a contract module)."""

VERSION_TEXT_MAX = 64
VERSIONS_MAX = 32
PERIOD_SECONDS = 1800
GATE_ONLY = "header:"
"""Begins a version from a check's ``version_header``. Pages do not name it: two services may share a number."""


def version_text(text: str) -> str:
    """The form in which a version is counted, asked for and shown."""
    return "".join(c if c.isprintable() else "?" for c in text.strip()[:VERSION_TEXT_MAX])


def header_text(value: str) -> str:
    """A header's value, which was read as Latin-1, as the UTF-8 that most servers write."""
    try:
        return value.encode("latin-1").decode()
    except UnicodeError:
        return value


class Versions:
    """The versions of one source. Each becomes a dimension of its counts, and a wrong header may differ in every answer."""

    def __init__(self) -> None:
        self._known: set[str] = set()
        self._period = 0.0

    def admit(self, text: str, at: float) -> str | None:
        """The version to count under; None if there is none, or if this period has had too many."""
        if at // PERIOD_SECONDS > self._period:
            self._period, self._known = at // PERIOD_SECONDS, set()
        version = text if text in self._known else version_text(text)
        if version and len(self._known) < VERSIONS_MAX:
            self._known.add(version)
        return version if version in self._known else None
