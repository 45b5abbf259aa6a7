"""The lines of an access log of 30 days, in the combined format with the host and the duration."""

import random
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

START = datetime(2026, 6, 1, tzinfo=UTC)
HOURS = 30 * 24
HOSTS = [f"tenant-{number}.shop.example" for number in range(1000)]
CLIENTS = 20_000
STATUS_WEIGHTS = {200: 9000, 201: 200, 302: 150, 304: 400, 401: 80, 404: 165, 499: 3, 500: 2}
OUTAGES = {82: HOSTS[:1], 255: HOSTS[5::10], 419: HOSTS, 610: HOSTS[40:41]}
"""The tenants whose requests fail in the first ``OUTAGE_MINUTES`` of these hours."""
OUTAGE_MINUTES = 20
REQUESTS = [
    "GET /",
    "GET /assets/app.5d41c0.js",
    "GET /api/v2/account",
    "GET /api/v2/orders/{}",
    "GET /api/v2/products?category={}&sort=price",
    "POST /api/v2/carts/{}/items",
    "POST /login",
]
AGENTS = [
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Safari/537.36",
    "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Mobile Safari/537.36",
    "Mozilla/5.0 (X11; Linux x86_64; rv:{0}.0) Gecko/20100101 Firefox/{0}.0",
    "shop-sdk/3.{} okhttp/4.12.0",
]


def _client(rng: random.Random) -> tuple[str, str]:
    """Return an address and a user agent."""
    if rng.random() < 0.2:
        address = f"2001:db8:{rng.getrandbits(16):x}::{rng.getrandbits(16):x}"
    else:
        address = f"198.18.{rng.randrange(256)}.{rng.randrange(1, 255)}"
    return address, rng.choice(AGENTS).format(rng.randrange(120, 140))


def log_lines(lines: int, host_weights: list[float]) -> Iterator[str]:
    """Yield the lines in the order of their times. They are the same in every run."""
    rng = random.Random(0)
    clients = [_client(rng) for _ in range(CLIENTS)]
    requests = [request.format(number) for request in REQUESTS for number in range(5000)]
    durations = [f"{rng.lognormvariate(-3, 1.2):.3f}" for _ in range(10_000)]
    for hour in range(HOURS):
        count = lines * (hour + 1) // HOURS - lines * hour // HOURS
        day_and_hour = f"{START + timedelta(hours=hour):%d/%b/%Y:%H}"
        failing_hosts = set(OUTAGES.get(hour, ()))
        for offset, host, (address, agent), request, usual_status, size, duration in zip(
            sorted(rng.choices(range(3600), k=count)),
            rng.choices(HOSTS[: len(host_weights)], host_weights, k=count),
            rng.choices(clients, k=count),
            rng.choices(requests, k=count),
            rng.choices(list(STATUS_WEIGHTS), list(STATUS_WEIGHTS.values()), k=count),
            rng.choices(range(100, 40_000), k=count),
            rng.choices(durations, k=count),
            strict=True,
        ):
            minute, second = divmod(offset, 60)
            status = 503 if host in failing_hosts and minute < OUTAGE_MINUTES else usual_status
            yield (
                f'{host} {address} - - [{day_and_hour}:{minute:02}:{second:02} +0000] "{request} HTTP/1.1" '
                f'{status} {size} "https://{host}/" "{agent}" {duration}\n'
            )
