"""The version that this process of the store reports (shell)."""

import os
import re
from functools import cache
from importlib.metadata import PackageNotFoundError, version


@cache
def build_version() -> str:
    """Return ``FIVENINES_VERSION`` or the package's version, made short and ASCII for an HTTP header."""
    try:
        label = os.environ.get("FIVENINES_VERSION", "").strip() or version("fivenines")
    except PackageNotFoundError:
        return "unknown"
    return re.sub(r"[^ -~]", "?", label[:64])
