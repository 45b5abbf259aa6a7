"""Read the body of an error response, as a collector and Prometheus send it (pure)."""

import json


def error_in(body: str | bytes) -> str:
    """Return the field ``error`` of a JSON object, or "" for any other body."""
    try:
        document = json.loads(body)
    except ValueError:
        return ""
    return str(document.get("error", "")) if isinstance(document, dict) else ""
