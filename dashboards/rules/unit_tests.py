"""Generate ``promtool test rules`` test cases together with the rules, so that the two stay in step (pure)."""

from collections.abc import Iterable
from typing import Any

from dashboards.rules.alerting import groups as alert_groups
from dashboards.rules.policy import LEVELS
from dashboards.rules.recording import ATTEMPTS, availability, bad, valid
from dashboards.rules.services import BURN_RATE_METRICS, alert_name

type Case = dict[str, Any]
_DEFAULT_LABELS = {"region": "eu", "zone": "az1", "endpoint": "standard", "operation": "write"}


def cases(objective: str) -> list[Case]:
    """Return the test cases for the recording rules and for the alerts of one objective."""
    return [
        _recording_case(),
        _healthy_case(objective),
        _zone_down_case(objective),
        _single_failure_case(objective),
        _unobserved_zone_case(objective),
    ]


def slow_cases(objective: str) -> list[Case]:
    """Return the test cases that span days, which are evaluated every five minutes."""
    return [_slow_burn_case(objective)]


def services_case(account: str) -> Case:
    """Return the test case for the services' alerts about ``availability`` or ``latency``."""
    burn_rates = {
        # It burns fast for 20 minutes. The alarm engine is away for five of them.
        "outage": {"1h": "20x30", "5m": "20x9 stale _x4 20x4 0x10"},
        "over": {"1h": "20x30", "5m": "0x30"},
        "brief": {"1h": "2x30", "5m": "24x30"},
        "unknown": {"1h": "20x30"},
        "steady": dict.fromkeys(("5m", "30m", "1h", "2h", "6h", "1d", "3d"), "2x30"),
    }
    series = [
        {"series": f'{BURN_RATE_METRICS[account]}{{service="{service}", window="{window}"}}', "values": values}
        for service, by_window in burn_rates.items()
        for window, values in by_window.items()
    ]
    shared = f'alertname="{alert_name(account)}", alertstate="firing", scope="service"'
    page = {"labels": f'ALERTS{{{shared}, service="outage", severity="page", long_window="1h"}}', "value": 1}
    ticket = {"labels": f'ALERTS{{{shared}, service="steady", severity="ticket", long_window="3d"}}', "value": 1}
    return {
        "name": f"{account}: a service alerts while both of a rule's windows burn too fast",
        "interval": "1m",
        "input_series": series,
        "promql_expr_test": [
            _expression_test("ALERTS", "5m", [page, ticket]),
            _expression_test("ALERTS", "13m", [page, ticket]),
            _expression_test("ALERTS", "25m", [ticket]),
        ],
    }


def _input_series(outcome: str, values: str, **changes: str) -> Case:
    """Return a counter, with ``changes`` in place of its default labels.

    ``values`` is in promtool's notation. ``0+90x60`` starts at 0 and grows by 90, 60 times, and ``5x60`` stays at 5 for
    as long. ``_x300`` is 300 missing samples, and ``stale`` marks the end of a series.
    """
    labels = {**_DEFAULT_LABELS, "vantage": "canary", "recused": "false", "outcome": outcome, **changes}
    inside = ", ".join(f'{name}="{value}"' for name, value in labels.items())
    return {"series": f"{ATTEMPTS}{{{inside}}}", "values": values}


def _expected_sample(record: str, level: str, value: float, **changes: str) -> Case:
    """Return an expected sample of the recorded metric ``record``, with the labels of a grouping such as ``zone``."""
    labels = {name: changes.get(name, _DEFAULT_LABELS[name]) for name in LEVELS[level]}
    inside = ", ".join(f'{name}="{value}"' for name, value in labels.items())
    return {"labels": f"{record}{{{inside}}}", "value": value}


def _expression_test(record: str, at: str, samples: Iterable[Case]) -> Case:
    return {"expr": record, "eval_time": at, "exp_samples": list(samples)}


def _recording_case() -> Case:
    """Test the recorded counts and ratios of two zones, ignoring throttled, untrusted and server counts."""
    other = {"zone": "az2"}
    return {
        "name": "counts are added up, ratios are made last",
        "interval": "1m",
        "input_series": [
            _input_series("success", "0+90x60"),
            _input_series("timeout", "0+10x60"),
            _input_series("throttled", "0+500x60"),
            _input_series("unreachable", "0+500x60", recused="true"),
            _input_series("server_fault", "0+500x60", vantage="server"),
            _input_series("success", "0+100x60", **other),
        ],
        "promql_expr_test": [
            _expression_test(bad("cell", "5m"), "30m", [_expected_sample(bad("cell", "5m"), "cell", 50), _expected_sample(bad("cell", "5m"), "cell", 0, **other)]),
            _expression_test(valid("region", "5m"), "30m", [_expected_sample(valid("region", "5m"), "region", 1000)]),
            _expression_test(availability("zone", "5m"), "30m", [
                _expected_sample(availability("zone", "5m"), "zone", 0.9), _expected_sample(availability("zone", "5m"), "zone", 1, **other),
            ]),
            _expression_test(availability("region", "30m"), "40m", [_expected_sample(availability("region", "30m"), "region", 0.95)]),
        ],
    }  # fmt: skip


def _no_alerts(objective: str, at: str) -> list[Case]:
    names = sorted({rule["alert"] for group in alert_groups(objective) for rule in group["rules"]})
    return [{"eval_time": at, "alertname": name, "exp_alerts": []} for name in names]


def _healthy_case(objective: str) -> Case:
    """Test that no alert fires without failures."""
    return {
        "name": f"{objective} %: no failure, no alert",
        "interval": "1m",
        "input_series": [_input_series("success", "0+600x100")],
        "alert_rule_test": _no_alerts(objective, "95m"),
    }


def _expected_alert(objective: str, level: str, long_window: str) -> Case:
    matching_rule = next(
        rule
        for group in alert_groups(objective)
        for rule in group["rules"]
        if rule["labels"].get("long_window") == long_window and rule["labels"]["scope"] == level
    )
    return {"exp_labels": {**matching_rule["labels"], **{name: _DEFAULT_LABELS[name] for name in LEVELS[level]}}}


def _firing_series(objective: str, level: str, long_windows: tuple[str, ...], *, cause: bool) -> list[str]:
    """Return the ``ALERTS`` series of the firing alerts, which avoids comparing annotations that contain a ratio."""
    series = []
    for window in long_windows:
        labels = {
            "alertname": f"Fivenines{level.capitalize()}BudgetBurn", "alertstate": "firing",
            **_expected_alert(objective, level, window)["exp_labels"], **({"cause": "true"} if cause else {}),
        }  # fmt: skip
        series.append("ALERTS{" + ", ".join(f'{name}="{labels[name]}"' for name in sorted(labels)) + "}")
    return series


def _firing_test(objective: str, level: str, at: str, *long_windows: str, cause: bool = False) -> Case:
    """Test that exactly the burn-rate alerts with these ``long_windows`` fire at a level; none if no window is given.

    ``at`` is the time since the start of the input. With ``cause``, the alerts must have the label ``cause``.
    """
    name = f"Fivenines{level.capitalize()}BudgetBurn"
    return _expression_test(
        f'ALERTS{{alertname="{name}", alertstate="firing"}}',
        at,
        [{"labels": labels, "value": 1} for labels in _firing_series(objective, level, long_windows, cause=cause)],
    )


def _zone_down_case(objective: str) -> Case:
    """Test an outage of one of two zones: the zone, endpoint and region page within minutes, and later stop."""
    return {
        "name": f"{objective} %: a zone is down for half an hour",
        "interval": "1m",
        "input_series": [
            # The first zone works for 60 minutes, fails for 30, and then works again.
            _input_series("success", "0+600x60 36000x30 36000+600x60"),
            _input_series("unreachable", "0x60 0+600x30 18000x60"),
            _input_series("success", "0+600x150", zone="az2"),
        ],
        "promql_expr_test": [
            _firing_test(objective, "zone", "59m"),
            _firing_test(objective, "zone", "63m", "1h", cause=True),
            _firing_test(objective, "region", "63m", "1h"),
            _firing_test(objective, "endpoint", "63m", "1h"),
            _firing_test(objective, "zone", "67m", "1h", "6h", cause=True),
            _firing_test(objective, "zone", "100m", "6h", cause=True),
            _firing_test(objective, "zone", "125m", "3d", cause=True),
        ],
    }


def _slow_burn_case(objective: str) -> Case:
    """Test that twice the allowed failure rate for three days opens a ticket but does not page."""
    # Of 10,000 probes, 99.99 % allows one failure, and 99.999 % a tenth of one.
    bad_each_5m = 2 if objective == "99.99" else 0.2
    return {
        "name": f"{objective} %: twice the budget for days",
        "interval": "5m",
        "input_series": [
            _input_series("success", f"0+{10_000 - bad_each_5m:g}x1000"),
            _input_series("server_fault", f"0+{bad_each_5m:g}x1000"),
        ],
        "promql_expr_test": [
            _firing_test(objective, "region", "78h", "3d"),
            _firing_test(objective, "zone", "78h", "3d"),
        ],
    }


def _single_failure_case(objective: str) -> Case:
    """Test that one failed probe in an hour of low traffic raises no alert."""
    return {
        "name": f"{objective} %: a single failure",
        "interval": "1m",
        "input_series": [_input_series("success", "0+10x80"), _input_series("timeout", "0x60 1x20")],
        "alert_rule_test": _no_alerts(objective, "62m"),
    }


def _unobserved_zone_case(objective: str) -> Case:
    """Test that a zone whose canaries stop is reported as unobserved, not as failing."""
    alert = "FiveninesZoneUnobserved"
    labels = {"alertname": alert, "alertstate": "firing", "severity": "ticket", "objective": objective, "scope": "zone"}
    all_labels = {**labels, "region": "eu", "zone": "az1"}
    alert_series = "ALERTS{" + ", ".join(f'{name}="{all_labels[name]}"' for name in sorted(all_labels)) + "}"
    return {
        "name": f"{objective} %: no canary probes any more",
        "interval": "1m",
        "input_series": [
            _input_series("success", "0+600x30 stale _x300 0+600x20"),
            _input_series("success", "0+600x400", zone="az2"),
        ],
        "promql_expr_test": [
            _expression_test(f'ALERTS{{alertname="{alert}", alertstate="firing"}}', "29m", []),
            _expression_test(
                f'ALERTS{{alertname="{alert}", alertstate="firing"}}', "40m", [{"labels": alert_series, "value": 1}]
            ),
            _expression_test(
                f'ALERTS{{alertname="{alert}", alertstate="firing"}}', "5h", [{"labels": alert_series, "value": 1}]
            ),
            _expression_test(f'ALERTS{{alertname="{alert}", alertstate="firing"}}', "345m", []),
            _firing_test(objective, "zone", "40m"),
        ],
    }
