"""The version that this process of the store reports (shell)."""

import os
import re
from functools import cache
from importlib.metadata import PackageNotFoundError, version


@cache
def build_version() -> str:
    """``FIVENINES_VERSION``, or the package's number. It travels in an HTTP header, so it is short and ASCII."""
    try:
        label = os.environ.get("FIVENINES_VERSION", "").strip() or version("fivenines")
    except PackageNotFoundError:
        return "unknown"
    return re.sub(r"[^ -~]", "?", label[:64])
