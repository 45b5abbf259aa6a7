"""Explain that a command needs a library which is not installed, as in the small image for canaries (shell)."""

import sys

_OWN_PACKAGES = ("canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core")


def missing_library(error: BaseException) -> str | None:
    """Return the library whose absence caused ``error``, or None if it has another cause."""
    if not isinstance(error, ModuleNotFoundError) or error.name is None:
        return None
    library = error.name.partition(".")[0]
    if library in _OWN_PACKAGES or library in sys.stdlib_module_names:  # installing something would not help
        return None
    return library


def explain_missing(library: str) -> str:
    """Return the message for a command that needs ``library``, with the remedy."""
    return (
        f"fivenines: this command needs the Python library {library}, which is not installed.\n"
        "The image fivenines-canary has only what a canary needs; use the image fivenines for this. "
        "Outside a container, install fivenines again, with its dependencies."
    )
