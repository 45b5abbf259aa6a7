"""Labels of customers' metrics, as programs in different languages spell them."""

import json

import pytest

from collector.clients import otlp, otlp_json
from collector.clients.counting import PointDimensions
from collector.config.customers import CustomersConfig


@pytest.mark.parametrize(
    ("word", "meant"),
    [("put_item", "write"), ("putItem", "write"), (" Write ", "write"), ("STRONG_READ", "strong_read"), ("ListTables", "control")],
)  # fmt: skip
def test_an_operation_is_known_in_any_case(word: str, meant: str) -> None:
    """Also with blanks around a name, and in a body with a byte-order mark."""
    labels = {"operation": word, "table": "orders ", "outcome": "success"}
    point = {"asInt": 1, "attributes": [{"key": key, "value": {"stringValue": text}} for key, text in labels.items()]}
    counter = {"aggregationTemporality": 1, "isMonotonic": True, "dataPoints": [point]}
    scope = {"metrics": [{"name": "fivenines.customer.attempts", "sum": counter}]}
    (metric,) = otlp_json.read(json.dumps({"resourceMetrics": [{"scopeMetrics": [scope]}]}).encode("utf-8-sig"))
    meaning = otlp.dimensions_of(metric, metric.points[0], CustomersConfig())
    assert isinstance(meaning, PointDimensions)
    assert (meaning.operation, meaning.resource) == (meant, "orders")
