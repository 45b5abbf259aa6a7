"""Write the alarm engine's routes into the API reference: ``python -m tests.cfa.api.openapi.reference``."""

import re
from pathlib import Path

from cfa.api.openapi.description import JSON, describe
from cfa.api.openapi.routes import ROUTES, ApiRoute

PAGE = Path(__file__).parents[4] / "docs/reference/api.md"
HEADER = "| Request | Purpose | Parameters or body | Access |\n| --- | --- | --- | --- |\n"


def row(route: ApiRoute) -> str:
    method, path = route.request.split()
    operation = describe()["paths"][path][method.lower()]
    inputs = {each["name"]: each["schema"] for each in operation["parameters"] if each["in"] == "query"}
    required = [route.required]
    if route.body:
        name = operation["requestBody"]["content"][JSON]["schema"]["$ref"].rpartition("/")[2]
        body = describe()["components"]["schemas"][name]
        inputs, required = body["properties"], body["required"]
    names = (
        (f"**`{name}`**" if name in required else f"`{name}`")
        + (f" ({'/'.join(schema['enum'])})" if "enum" in schema else "")
        for name, schema in inputs.items()
    )
    return f"| `{route.request}` | {route.summary} | {', '.join(names)} | {route.access} |\n"


def current_page() -> str:
    before, _, rest = PAGE.read_text().partition(HEADER)
    return before + HEADER + "".join(map(row, ROUTES)) + re.sub(r"\A(\|.*\n)*", "", rest)


if __name__ == "__main__":
    PAGE.write_text(current_page())
