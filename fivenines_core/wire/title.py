"""Join an incident's title or summary, such as ``shop: connection refused``, and take it apart again (pure).

The API and stored records hold only the joined text.
"""


def with_name(name: str, problem: str) -> str:
    """Return the title that says what fails, and how."""
    return f"{name}: {problem}"


def without_name(name: str, title: str) -> str:
    """Return the problem in a title about this name, and any other title as it is.

    The name must be given, because both it and the problem may contain a colon.
    """
    return title.removeprefix(with_name(name, ""))
