"""A request's route tells whether it can be one of our probes."""

import pytest

from collector.ingest.probed_routes import may_be_a_probe


@pytest.mark.parametrize(
    ("labels", "path"),
    [
        pytest.param({"route": "/status"}, "/status", id="the path itself"),
        pytest.param({"code": "200"}, "/status", id="no route"),
        pytest.param({"handler": "status_view"}, "/status", id="a name"),
        pytest.param({"uri": "/orders/{id}"}, "/orders/7", id="a template"),
        pytest.param({"http.route": "/orders/:id"}, "/Orders/7/", id="a pushed template"),
        pytest.param({"uri": "/**"}, "/status", id="a fallback"),
        pytest.param({"path": "/"}, "/status", id="the prefix of an ingress"),
        pytest.param({"route": "/status"}, "/shop/status", id="a proxy removes a prefix"),
        pytest.param({"route": "/v2/status"}, "/status", id="a proxy adds a prefix"),
        pytest.param({"route": "/shop/"}, "/", id="a proxy adds a prefix to the root"),
        pytest.param({"route": "/index.html"}, "/", id="a rewritten root"),
        pytest.param({"route": "/healthz"}, "/status", id="a rewritten health check"),
    ],
)
def test_a_route_that_may_serve_the_path_may_count_its_probes(labels, path):
    assert may_be_a_probe(labels, ["/other", path])


@pytest.mark.parametrize(
    "labels",
    [
        {"route": "/api/orders"},
        {"uri": "/api/orders/{id}"},
        {"http.route": "/<tenant>/cart"},
        {"endpoint": "http", "handler": "/metrics"},
    ],
)
def test_any_other_route_has_no_probes(labels):
    assert not may_be_a_probe(labels, ["/api/health", "/"])
