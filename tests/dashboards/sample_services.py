"""Made-up services in the alarm engine's words, one in each state, for tests and pictures."""

import math
import random
from collections import Counter
from typing import Any

from cfa.services.history import step_starts, steps_between
from tests.dashboards import samples

INCIDENT_ID = "i-service-shop-zone-az1"
OUTAGES = {"shop": {0: 250, 50_000: 80, 16 * 86_400: 500, 61 * 86_400: 3_000}, "carts": {23 * 86_400: 400}}
"""The length of each outage, by the seconds since its end."""
NO_UPTIME = dict.fromkeys(("uptime", "downtime_seconds", "downtime_budget_remaining"))


def row(name: str, bad: int = 0, **changes: Any) -> dict[str, Any]:
    """A healthy service that was probed every second for 30 days, with changes."""
    total = 30 * 86_400
    return {
        "name": name, "state": "ok", "since": None, "incidents": [], "source": "canaries", "objective": 0.999, "slow_ms": 200,
        "good": total - bad, "bad": bad, "availability": 1 - bad / total, "full_budget_remaining": 1 - bad / total / 0.001,
        "page_after_seconds": 45.0, "page_after_reason": "objective",
        "uptime_verdict": "met", "uptime_estimated": False, "watched_seconds": total, "planned_seconds": 0, "planned_downtime_seconds": 0,
        "has_uptime": True, "uptime": 1 - bad / total, "downtime_seconds": bad, "downtime_allowed_seconds": 2_592, "downtime_budget_remaining": 1 - bad / 2_592,
    } | changes  # fmt: skip


def outage(now: float, **changes: Any) -> dict[str, Any]:
    """The shop has answered 500 in one zone for four minutes."""
    first, hosts = now - 250, [f"{zone}-canary-1" for zone in samples.ZONES]
    example = {"reason": "unexpected_status", "status": 500, "address": "10.0.1.5:443", "asked": "POST https://shop.example/orders", "detail": "status 500, expected 200",
               "body": '{"error": "database is read-only"}', "headers": {"content-type": "application/json", "server": "nginx"}}  # fmt: skip
    return samples.incident(
        id=INCIDENT_ID, scope={"service": "shop", "zone": "az1"}, services=["shop"], first_failure_at=first, opened_at=first + 2,
        paged_at=first + 3, told={"oncall": first + 3, "chat": first + 4}, reasons={"unexpected_status": 240},
        title="shop in az1: HTTP 500 on POST /orders", next_steps=["check its log and its last deployment", "take az1 out of the load balancer"],
        evidence=samples.incident()["evidence"] | {"failures": 240, "attempts": 240, "share_low": 0.99, "budget_burned": 0.092},
        examples=[example | {"at": first + n, "host": host, "endpoint": "shop-orders", "operation": "check"} for n, host in enumerate(hosts)], witnesses={"bad": hosts},
        servers={"verdict": "unknown"}, blast_radius={"endpoints": ["shop-orders"], "operations": ["check"], "tables": ["shop"]},
        timeline=[{"at": first + 2, "event": "opened", "severity": "page", "reason": "evidence_and_sustained_failure"}, {"at": first + 3, "event": "paged", "severity": "page", "reason": "down"}],
    ) | changes  # fmt: skip


def bad_night(now: float = samples.NOW) -> dict[str, Any]:
    """A state like those of :mod:`samples`, with services, a maintenance window and a report."""
    down = outage(
        now,
        affected=[
            {
                "service": "shop",
                "state": "failing",
                "scope": {"service": "shop"},
                "since": now - 250,
                "downtime_seconds": 250,
            }
        ],
    )
    slow = outage(now - 3_000, id="i-carts", scope={"service": "carts"}, severity="ticket", category="latency", services=["carts"], title="carts: slow responses")  # fmt: skip
    over = outage(
        now - 50_000,
        id="i-earlier",
        state="closed",
        closed_at=now - 50_160,
        ended_at=now - 50_170,
        duration_seconds=80.0,
        next_steps=[],
    )
    services = [
        row(
            "shop",
            830,
            state="failing",
            since=now - 250,
            incidents=[down],
            full_budget_gone_at=now + 26_400,
            owner="Payments team",
            runbook="https://wiki.example/shop",
            needs=["login"],
        ),
        row("carts", 400, state="degraded", since=now - 3_250, incidents=[slow]),
        row("invoices", state="unknown", good=0, availability=None, full_budget_remaining=None, **NO_UPTIME),
        *(
            row(name, 11 * (6 - n))
            for n, name in enumerate(("search", "login", "images", "mail", "api", "maps", "docs"))
        ),
    ]
    window = {"id": "m-1", "kind": "maintenance", "scope": {"service": "mail"}, "starts_at": now + 36_000, "ends_at": now + 39_600, "author": "ops", "comment": "updates", "repeat": "weekly", "time_zone": "Europe/Berlin", "in_force": False}  # fmt: skip
    report = {"period": "2025-W47", "made_at": now, "headline": "Every service met its objective", "files": ["report.csv", "report.html"]}  # fmt: skip
    more = {"services": services, "planned": [window], "reports": [report]}
    return samples.state("well") | {"status": samples.status(at=now), "open": [down, slow], "closed": [over], **more}


def rows_of(answers: dict[str, Any]) -> list[dict[str, Any]]:
    """A state that names no services has the store."""
    return answers.get(
        "services", [row("store", 20, state="failing" if answers["open"] else "ok", has_uptime=False, **NO_UPTIME)]
    )


def listing(answers: dict[str, Any], search: str) -> dict[str, Any]:
    """``GET /v1/services``."""
    status, rows = answers["status"], rows_of(answers)
    found = [one for one in rows if search in one["name"]]
    titles = dict.fromkeys(one["group"] for one in rows if "group" in one)
    counts = {title: Counter(one["state"] for one in rows if one.get("group") == title) for title in titles}
    groups = [{"title": title, "state": next(iter(own)), "counts": own} for title, own in counts.items()]
    down = [one for one in status.get("targets", []) if not one["up"]]
    return {
        "at": status["at"], "region": status.get("region"), "time_zone": status.get("time_zone", "UTC"), "counts": Counter(one["state"] for one in rows), "total": len(found),
        "services": found, "incidents": answers["open"], "incidents_open": len(answers["open"]),
        "monitoring": status | {"reason": answers["ready"], "canaries": {"heard": 3, "known": 3}, "targets_down": down},
    } | ({"groups": groups} if groups else {})  # fmt: skip


def history(query: Any, now: float) -> dict[str, Any]:
    """``GET /v1/history``."""
    if "range" in query:
        starts = step_starts(query["range"], now)
    else:
        starts = steps_between(float(query["start"]), min(now, float(query.get("end", now))), now, is_probed=True)
    names, start, step, count = query.getall("service"), starts.start, starts.step, len(starts)
    found: dict[str, Any] = {}
    for name in names:
        outages, noise = OUTAGES.get(name, {}), random.Random(name)
        bad = [int(sum(max(0, min(now - ago, at + step) - max(now - ago - n, at)) for ago, n in outages.items())) for at in starts]  # fmt: skip
        p50 = [34 + 8 * math.sin(i / 13) + noise.uniform(0, 4) for i in range(count)]
        p99 = [2 * ms + noise.uniform(0, 25) + 180 * (name == "carts" and start + i * step > now - 4_000) for i, ms in enumerate(p50)]  # fmt: skip
        series = {
            "good": [min(step, int(now - at)) - n for at, n in zip(starts, bad, strict=True)],
            "bad": bad,
            "uptime": [1 - n / max(1, min(step, now - at)) for at, n in zip(starts, bad, strict=True)],
            "downtime_seconds": bad,
            "p50_ms": p50,
            "p99_ms": p99,
        }
        spans = [{"start": now - ago - n, "end": now - ago if ago > 60 else None} for ago, n in outages.items()]
        found[name] = dict.fromkeys(series, [None] * count) if name == "invoices" else series | {"incidents": spans}
        if "source" in query:
            rates = [good and good / step for good in found[name]["good"]]
            of_requests = {"requests_per_second": rates, "refused": [None] * count, "uptime": None}
            found[name] |= {"source": query["source"], **of_requests}
    return {"start": start, "step": step, "services": found}
