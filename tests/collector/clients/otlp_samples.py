"""Sample OTLP requests."""

import json


def a_request(value: int, *, start: float, at: float, delta: bool = False, **resource: str) -> bytes:
    """A counter of one point, in OTLP's JSON."""
    words = {"table": "orders", "operation": "PutItem", "outcome": "success"}
    point = {
        "attributes": [{"key": key, "value": {"stringValue": word}} for key, word in words.items()],
        "startTimeUnixNano": str(int(start * 1e9)),
        "timeUnixNano": str(int(at * 1e9)),
        "asInt": str(value),
    }
    counter = {"dataPoints": [point], "aggregationTemporality": 1 if delta else 2, "isMonotonic": True}
    metric = {"name": "fivenines.customer.attempts", "sum": counter}
    named = [{"key": key, "value": {"stringValue": word}} for key, word in resource.items()]
    return json.dumps(
        {"resourceMetrics": [{"resource": {"attributes": named}, "scopeMetrics": [{"metrics": [metric]}]}]}
    ).encode()
