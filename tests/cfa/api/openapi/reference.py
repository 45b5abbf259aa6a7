"""Write the alarm engine's routes into the API reference: ``python -m tests.cfa.api.openapi.reference``."""

import re
from pathlib import Path

from cfa.api.openapi.routes import ROUTES, ApiRoute

PAGE = Path(__file__).parents[4] / "docs/reference/api.md"
HEADER = "| Request | Purpose |\n| --- | --- |\n"


def row(route: ApiRoute) -> str:
    """Return the route's row. It names who has access only if that differs from the rule above the table."""
    usual_access = "reader" if route.request.startswith("GET ") else "operator"
    purpose = route.summary if route.access == usual_access else f"{route.summary} ({route.access})"
    return f"| `{route.request}` | {purpose} |\n"


def current_page() -> str:
    before, _, rest = PAGE.read_text().partition(HEADER)
    return before + HEADER + "".join(map(row, ROUTES)) + re.sub(r"\A(\|.*\n)*", "", rest)


if __name__ == "__main__":
    PAGE.write_text(current_page())
