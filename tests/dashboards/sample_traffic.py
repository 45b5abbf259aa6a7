"""A made-up shop with tenants beside the store, as in the demo but with a busy month's counts."""

from typing import Any

from tests.dashboards import sample_locations, sample_services, samples

TENANTS = ("acme", "Müller & Söhne <GmbH>", "7c9e6679742540de944be07fc1f90ae7c9e6679742540de9")
ENDPOINTS = ("standard", "fips", "dualstack", "account")
WINDOWS = {
    "5m": samples.window(12_183, 1_001),
    "1h": samples.window(358_000, 1_420),
    "1d": samples.window(8_622_000, 18_000),
    "30d": samples.window(259_000_000, 123_456),
}


def counted(tables, sources) -> list[dict[str, Any]]:
    return [{"scope": {"table": table}, "vantage": each, "windows": WINDOWS} for table in tables for each in sources]


def checked(name: str, now: float, **changes: Any) -> dict[str, Any]:
    """A healthy service with one check from three locations."""
    results = [{"location": zone, "state": "ok", "at": now} for zone in samples.ZONES]
    check = {"id": f"{name}-journey", "interval_seconds": 5, "timeout_seconds": 5, "results": results}
    return sample_services.row(name, 830, checks=[check], matrix=[], windows=WINDOWS) | changes


def shop(now: float) -> dict[str, Any]:
    """Its checks pass, and its clients have been unreadable for four minutes."""
    sources = [
        {"name": "checks", "uptime": 0.9997, "downtime_seconds": 778},
        {"name": "servers", "uptime": 0.9305, "downtime_seconds": 180_144, "counts_for_uptime": False},
        {"name": "clients", "unreadable_since": now - 240},
    ]
    parts = counted([f"shop/{tenant}" for tenant in TENANTS], ("server", "customer"))
    return checked("shop", now, sources=sources, parts=parts, traffic={"servers": WINDOWS["30d"]})


def tenants(now: float) -> dict[str, Any]:
    """The responses with the list of the shop's tenants, and with one of them."""
    about = {"at": now, "service": "shop", "label": "tenant"}
    figures = {"objective": 0.999, "uptime": 0.9971, "uptime_verdict": "missed", "downtime_seconds": 7_517}
    figures |= {"downtime_allowed_seconds": 2_592, "requests": 259_000_000, "failed_requests": 123_456}
    parts = [about | figures | {"part": name} for name in TENANTS]
    listed = {"computed_at": now, "counts": {"missed": 3}, "summary": "3 of 140 tenants missed", "total": 140}
    outage = {"kind": "outage", "began_at": now - 9_000, "ended_at": now - 1_483, "downtime_seconds": 7_517}
    return {"parts": about | listed | {"parts": parts}, "part": parts[-1] | {"counted_at": now, "outages": [outage]}}


def store() -> dict[str, Any]:
    """It is healthy again, but a zone failed within the last minute."""
    zones = [
        {"zone": zone, "endpoint": name, "good": 1_377, "verdict": "ok"} for zone in samples.ZONES for name in ENDPOINTS
    ]
    zones[0] |= {"bad": 1_004, "verdict": "breach"}
    parts = counted(("orders", "sessions"), ("canary", "server", "customer"))
    parts[1]["objective"] = 0.99999
    row = sample_services.row("store", 1_001, kind="store", has_uptime=False, **sample_services.NO_UPTIME)
    return row | {"zones": zones, "parts": parts, "windows": WINDOWS}


def history(query: Any, now: float) -> dict[str, Any]:
    """``GET /v1/history``, in which only the shop's clients see its outages."""
    found = sample_services.history(query, now)
    if (graph := found["services"].get("shop")) and "source" not in query:
        healthy = [1.0] * len(graph["uptime"])
        graph["sources"] = {"checks": healthy, "servers": healthy, "clients": graph["uptime"]}
    return found


def few_services(now: float = samples.NOW) -> dict[str, Any]:
    """A bad night with so few services that the home page shows each in detail."""
    services = [shop(now), checked("checkout-api", now), store()]
    fleet = sample_locations.troubled(now)
    return sample_services.bad_night(now) | {"services": services, "fleet": fleet, "history": history} | tenants(now)
