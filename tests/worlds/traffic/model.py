"""A service's real requests, who counts them, and the settings that say so."""

from dataclasses import dataclass

CHECKS, SERVERS, CLIENTS = "checks", "servers", "clients"
PARTS = {"acme": 0.5, "globex": 0.3, "hooli": 0.15, "initech": 0.05}
"""The tenants or routes of every service, with their shares of its requests."""
RARE_PART = "legacy"
"""A further part of some services, which is hardly used."""
WHOLE = ""
"""In place of a part, this stands for the whole service."""
PROBED_PART = "hooli"
"""Among routes, this stands for the one that the service's check requests."""
SMALL_CLIENT, SMALL_CLIENT_SHARE = "client3", 0.05
PROMETHEUS = "prometheus"
COUNTER = "requests_total"
HISTOGRAM = "request_seconds"


@dataclass(frozen=True)
class Traffic:
    """So many requests a second go from one or three ``clients`` to the ``servers``, each in a zone of its own.

    fivenines reads the counters of the ``sources``, which a ``label`` may divide: ``tenant`` or ``route``. With
    ``prometheus_every``, it reads them from a Prometheus, in which each sample appears after ``prometheus_delay``.
    With ``has_balancer``, the clients' counters are those of a load balancer, which lack the label.
    With ``rare_every``, the ``RARE_PART`` makes one request in so many seconds.
    With ``has_mixed_statuses``, three failures in four have the status 503, and a balancer only counts ``5xx``.
    With ``slow_objective``, the sources time their requests, and that share must take at most half a second.
    """

    rate: float = 100.0
    sources: tuple[str, ...] = (SERVERS,)
    servers: int = 1
    clients: int = 1
    label: str = ""
    prometheus_every: int = 0
    prometheus_delay: int = 0
    uptime_from: tuple[str, ...] = ()
    has_balancer: bool = False
    rare_every: int = 0
    has_mixed_statuses: bool = False
    slow_objective: float = 0.0

    @property
    def parts(self) -> dict[str, float]:
        """The tenants or routes, with their shares of the requests."""
        if self.rare_every:
            return PARTS | {RARE_PART: 1 / (self.rare_every * self.rate)}
        return PARTS

    def knows_parts(self, source: str) -> bool:
        """Return whether a source counts each part by itself."""
        return bool(self.label) and not (source == CLIENTS and self.has_balancer)

    def by_status(self, source: str, host: str, failed: int) -> dict[str, int]:
        """Return how a host counts so many failed requests. The small client gives up before any response."""
        if host == SMALL_CLIENT:
            return {"0": failed}
        if not self.has_mixed_statuses:
            return {"500": failed}
        if source == CLIENTS and self.has_balancer:
            return {"5xx": failed}
        return {"500": failed // 4, "503": failed - failed // 4}

    def hosts(self, source: str) -> dict[str, float]:
        """Return the servers or the clients, with their shares of the requests."""
        if source == SERVERS:
            return {f"server{number + 1}": 1 / self.servers for number in range(self.servers)}
        if self.clients == 1:
            return {"client1": 1.0}
        return {"client1": 0.6, "client2": 0.4 - SMALL_CLIENT_SHARE, SMALL_CLIENT: SMALL_CLIENT_SHARE}

    def weight(self, part: str, host: str) -> float:
        """Return the share of the requests that a part has at a host. An empty name stands for all."""
        hosts = self.hosts(SERVERS) | self.hosts(CLIENTS)
        return self.parts.get(part, 1.0) * hosts.get(host, 1.0)

    def part_name(self, service: str, part: str) -> str:
        """Return what fivenines calls a part. A check's path is the name of its service."""
        return service if self.label == "route" and part == PROBED_PART else part

    def settings(self, service: str) -> dict:
        """Return what the service's entry in ``fivenines.yaml`` says about its traffic."""
        keys = {SERVERS: "counters", CLIENTS: "clients"}
        settings = {keys[source]: self._source_settings(service, source) for source in self.sources}
        if self.uptime_from:
            settings["uptime_from"] = self.uptime_from
        if self.slow_objective:
            settings["slow"] = {"limit": "500 ms", "objective": self.slow_objective}
        return settings

    def _source_settings(self, service: str, source: str) -> dict:
        settings = {"total": COUNTER, "bad": 'code=~"5..|0"'}
        if self.knows_parts(source):
            settings["part"] = self.label
        if self.slow_objective:
            settings["duration"] = HISTOGRAM
        domain = f"{source}.{service}.example:9090"
        if self.prometheus_every:
            settings["prometheus"] = f"{PROMETHEUS}.{domain}"
        elif source == SERVERS:
            settings["scrape"] = {zone_of(host): f"{host}.{domain}" for host in self.hosts(source)}
        else:
            settings["scrape"] = [f"{host}.{domain}" for host in self.hosts(source)]
        return settings

    def __str__(self) -> str:
        counting = " and ".join(f"{len(self.hosts(source))} {source}" for source in self.sources)
        text = f"{self.rate:g} requests a second, counted by {counting}"
        if self.label:
            text += f" for each {self.label}"
        if self.has_balancer:
            text += ", which the clients do not know"
        if self.rare_every:
            text += f", one of {RARE_PART} every {self.rare_every} s"
        if self.prometheus_every:
            text += f", sampled by Prometheus every {self.prometheus_every} s and {self.prometheus_delay} s late"
        if self.uptime_from:
            text += f", uptime from {' and '.join(self.uptime_from)}"
        return text


def zone_of(server: str) -> str:
    """Return a server's zone."""
    return server.replace("server", "az")
