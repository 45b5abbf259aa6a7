"""``watch --counters`` and ``--clients`` write settings that count the requests on real programs' pages."""

import json
import re
import shlex
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import parse
from tools import known_programs

PAGES = Path(__file__).parents[3] / "programs/pages"
CALLERS_LOGS = json.loads((PAGES / "truth.json").read_text(encoding="utf-8"))
FILE = Path("fivenines.yaml")


class _QuietFiles(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@pytest.fixture
def address(tmp_path, monkeypatch):
    """The address of a server for the files in the working folder, in which `pages` has the recorded ones."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pages").symlink_to(PAGES)
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(_QuietFiles, directory=tmp_path)) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def run(*words, status=0):
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.output


watch = partial(run, "watch", "--name", "api", "--no-start")


def written():
    return yaml.safe_load(FILE.read_text(encoding="utf-8"))["services"]["api"]


def suggested(output):
    return [shlex.split(line)[1:] for line in output.splitlines() if line.startswith("  fivenines watch")]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["traefik", "caddy", "caddy-2.6", "haproxy", "fastapi", "django", "express", "grpc"])
def test_the_counts_are_the_callers_or_watch_says_what_is_missing(address, name):
    output = watch("--counters", f"{address}/pages/{name}.txt")
    log = [entry for entry in CALLERS_LOGS[name] if entry["route"] != "health"]
    failures = ["500", "502", "503", "INTERNAL"]
    if "Cannot see: a caller that gives up" not in output:
        failures.append("gave up")
    failed = sum(entry["requests"] for entry in log if str(entry["result"]) in failures)
    assert f", {sum(entry['requests'] for entry in log)} requests, {failed} of them bad" in output
    assert "Warning" not in output


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(path.name for path in (PAGES / "written").glob("*.txt")))
def test_a_page_written_from_documentation_is_counted_without_its_health_checks(address, name):
    output = watch("--clients" if "client" in name else "--counters", f"{address}/pages/written/{name}")
    assert ", 83 requests, 9 of them bad" in output
    assert "Warning" not in output


def test_linkerds_outbound_calls_count_for_the_service_that_is_called(address):
    output = watch("--clients", f"{address}/pages/written/linkerd.txt")
    assert ", 3,040 requests, 40 of them bad" in output
    assert 'dst_service="stock"' in written()["clients"]["total"]


@pytest.mark.slow
def test_linkerds_histogram_fits_the_settings_and_both_directions_are_doubted(address):
    watch("--counters", f"{address}/pages/written/linkerd.txt")
    counters = written()["counters"] | {"duration": "response_latency_ms"}
    FILE.write_text(yaml.safe_dump({"services": {"api": {"counters": counters, "slow": "100ms"}}}))
    output = " ".join(run("config", "check", "--ask").split())
    assert "slow above 100 ms" in output
    assert "calls that go out" not in output

    FILE.write_text(yaml.safe_dump({"services": {"api": {"counters": counters | {"total": "response_total"}}}}))
    assert "calls that go out to other services" in " ".join(run("config", "check", "--ask").split())


@pytest.mark.parametrize(("name", "has_errors"), [("caddy", False), ("caddy-2.6", True)])
def test_an_older_caddy_is_recognised_before_its_first_error(address, name, has_errors):
    watch("--clients", f"{address}/pages/{name}-healthy.txt")
    assert ("errors" in written()["clients"]) is has_errors


@pytest.mark.parametrize("name", ["traefik", "caddy", "express", "grpc"])
def test_a_program_without_a_request_gets_no_settings(address, name):
    assert "request" in watch("--counters", f"{address}/pages/{name}-fresh.txt", status=1)
    assert not FILE.exists()


def test_a_server_that_has_had_only_scrapes_is_idle(address):
    Path("metrics").write_text('http_requests_total{handler="/metrics",status="2xx"} 3\n')
    assert "Found FastAPI: http_requests_total, 0 requests" in watch("--counters", address)


@pytest.mark.slow
@pytest.mark.parametrize(
    "service", [" https://api.example/", "\n    - https://api.example/", "\n    checks: https://api.example/  # ours"]
)
def test_a_source_is_added_to_a_service_once(address, service):
    FILE.write_text(f"services:\n  api:{service}\n")
    options = ("--clients", f"{address}/pages/caddy.txt", "--part", "host", "--part-pattern", r"([^.]+)\.")
    watch(*options)
    text = FILE.read_text()
    api = parse(text, "fivenines.yaml").services["api"]
    assert (len(api.checks), api.clients.part_pattern) == (1, r"([^.]+)\.")
    assert "has these clients already" in watch(*options)
    assert "has other clients already" in watch(*options[:2], status=2)
    assert FILE.read_text() == text


def test_each_frontend_is_offered_with_a_command_that_works(address):
    Path("metrics").write_text(
        "".join(
            f'haproxy_frontend_http_responses_total{{proxy="{name}",code="2xx"}} {count}\n'
            for name, count in (("shop", 5), ("it's ${HOME}", 9), ("stats", 20))
        )
    )
    busiest, _ = suggested(watch("--clients", address, "--page-after", "2m", status=1))
    assert ", 9 requests" in run(*busiest)
    assert written()["page_after"] == "2m"


@pytest.mark.parametrize(("label", "good", "bad"), [("code", "200", "timeout"), ("outcome", "ok", "error")])
def test_an_unknown_counter_with_a_status_label_is_proposed(address, label, good, bad):
    Path("metrics").write_text(f'jobs_total{{{label}="{good}"}} 8\njobs_total{{{label}="{bad}"}} 2\nbytes_total 9\n')
    (command,) = suggested(watch("--counters", address, status=1))
    assert "10 requests, 2 of them bad" in run(*command)


def test_a_missing_label_is_explained_with_where_the_tenant_is(address):
    output = watch("--clients", f"{address}/pages/haproxy.txt", "--part", "tenant", status=1)
    assert "has no label tenant; it has code, proxy.\nFor HAProxy, the tenant is only in its access log." in output


@pytest.mark.parametrize("name", ["fastapi", "django"])
def test_probes_of_a_route_that_is_left_out_are_not_taken_off_again(address, name):
    FILE.write_text("services: {api: [https://api.example/health, https://api.example/cart]}")
    watch("--counters", f"{address}/pages/{name}.txt")
    (check,) = parse(FILE.read_text(), "fivenines.yaml").cfa.inventory.services["api"].probed_parts
    assert "cart" in check


@pytest.mark.usefixtures("address")
def test_programs_that_push_are_named_instead_of_asked():
    watch("--counters", "otlp:shop-api", "--clients", "otlp:api.example")
    assert (written()["counters"]["service_name"], written()["clients"]) == ("shop-api", {"hosts": ["api.example"]})


def as_with_a_target_label(page, label):
    """Write a recorded page as a Prometheus stores it that gives the target this label too."""
    text = (PAGES / f"{page}.txt").read_text(encoding="utf-8")
    Path("metrics").write_text(re.sub(f"(?<=[{{,]){label}=", f'{label}="http",exported_{label}=', text))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("page", "label"),
    [
        ("written/prometheus-net", "endpoint"),
        ("written/ingress-nginx", "ingress"),
        ("written/istio", "reporter"),
        ("written/spring-boot", "status"),
        ("haproxy", "proxy"),
        ("traefik", "code"),
        ("caddy", "handler"),
        ("caddy-2.6", "server"),
        ("express", "path"),
    ],
)
def test_a_label_that_prometheus_has_renamed_changes_no_count(address, page, label):
    (usual,) = re.findall(r", \d+ requests, \d+ of them bad", watch("--counters", f"{address}/pages/{page}.txt"))
    FILE.unlink()
    as_with_a_target_label(page, label)
    output = watch("--counters", address)
    assert usual in output
    assert "Warning" not in output
    assert f"exported_{label}" in FILE.read_text()


def test_the_operators_port_is_not_taken_for_a_route_of_a_program_without_routes(address):
    Path("metrics").write_text('http_requests_received_total{job="api",endpoint="metrics",code="200"} 7\n')
    assert ", 7 requests" in watch("--counters", address)


def test_a_condition_on_the_targets_label_in_place_of_the_programs_is_doubted(address):
    as_with_a_target_label("written/prometheus-net", "endpoint")
    output = watch("--counters", address, "--total", 'http_requests_received_total{endpoint!="/health"}')
    assert (
        "endpoint in total is a label that Prometheus has added; for the program's own, write exported_endpoint"
        in output
    )


def test_haproxys_errors_for_no_backend_are_doubted(address):
    Path("metrics").write_text(
        'haproxy_frontend_http_responses_total{proxy="web",code="5xx"} 13\n'
        'haproxy_backend_http_responses_total{proxy="shop",code="5xx"} 6\n'
    )
    assert "Warning: 7 of HAProxy's 5xx were for no backend" in watch("--clients", address)


def test_grpc_calls_through_traefik_are_doubted_until_they_are_left_out(address):
    Path("metrics").write_text(
        'traefik_entrypoint_requests_total{code="200",protocol="http"} 5\n'
        'traefik_entrypoint_requests_total{code="2",protocol="grpc"} 3\n'
    )
    assert "Warning: failed gRPC calls count as good" in watch("--clients", address)
    assert "Warning" not in watch(
        "--counters", address, "--total", 'traefik_entrypoint_requests_total{protocol!~"grpc.*"}'
    )


def test_the_manuals_recipes_are_those_of_the_table():
    assert known_programs.PAGE.read_text(encoding="utf-8") == known_programs.page(), (
        "run python -m tools.known_programs"
    )
