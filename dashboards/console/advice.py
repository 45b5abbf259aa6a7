"""Suggest first steps for an incident, for the on-call engineer who opens its page in the console (pure).

The steps (inspect, contain, confirm) come from lookup tables. These are keyed by the incident's category, its failure
reason, its scope and the servers' verdict. The scope is the thing that fails, such as a zone or a service. The servers'
verdict says whether their own metrics show errors too. The runbooks have more detail.
"""

from collections.abc import Container, Mapping

from dashboards.console.payloads import Incident, service_title

STEPS_BY_SCOPE: dict[str, tuple[str, ...]] = {
    "zone": (
        "Shift traffic away from {zone}: take its routers out of DNS or out of the load balancer.",
        "Ask whether the zone lost power, network or a deployment: do its servers answer (see “Servers” below)?",
        "Watch the writes of the other zones: they must come back by themselves within seconds, under new leaders.",
    ),
    "endpoint": (
        "Resolve {endpoint} by hand and look at its certificate: a name or a certificate hurts one endpoint everywhere.",
        "If only {endpoint} is hurt, point customers at another endpoint while it is mended.",
        "Look at the last change of DNS records and certificates.",
    ),
    "service": (
        "Look at what was deployed or configured for {service} last, and roll it back.",
        "Look at what all of {service} needs: its database, its credentials, the machines that it runs on.",
    ),
    "zone service": (
        "Take {service} in {zone} out of the load balancer or out of DNS; its other zones serve.",
        "Look at the log of {service} there, and at what was deployed to {zone} last.",
    ),
    "zone endpoint": (
        "Take {endpoint} in {zone} out of DNS; the other zones serve it.",
        "Look at the routers of {zone}: one listener or one certificate file is likely.",
    ),
    "router": (
        "Take {router} out of the load balancer or out of DNS, then look at its log and its last deployment.",
        "Confirm that its neighbours in the zone carry the traffic.",
    ),
    "from": (
        "Look at the network between the routers of {from} and {node}: routes, firewalls, security groups.",
        "Move the leaders away from {node} meanwhile; routers of other zones still reach it.",
    ),
    "node": (
        "Look at {node}: disk latency, disk space, and whether it leads partitions.",
        "Move its leaders away or restart it; the two other replicas of each group serve meanwhile.",
    ),
    "table": (
        "Look for throttling, a schema change or a hot key in {table}.",
        "Tell the owners of {table}: other tables are well.",
    ),
    "partition": (
        "Find the leader of {partition} and whether it moved or cannot commit.",
        "Look for a hot key; a hot partition asks for a split, not for a restart.",
    ),
    "version": (
        "Roll version {version} back, or stop its deployment: other versions answer well.",
        "Confirm that failures end where the old version is back.",
    ),
    "operation": (
        "Look at what was deployed or configured for {operation} alone: other operations answer well.",
        "Roll it back before you look for the cause.",
    ),
    "observer": (
        "Suspect the witness {observer} first: its own network, clock or load.",
        "Customers elsewhere are well; no store was blamed.",
    ),
    "observer_zone": (
        "Only canaries in {observer_zone} see this: look at that zone's network and resolver first.",
        "Ask a customer in {observer_zone} whether they see it too.",
    ),
    "region": (
        "Everything is hurt: look for what all zones share (DNS, certificates, a deployment, authentication, configuration).",
        "Roll back what changed last; do not evacuate a zone, all of them are hurt.",
    ),
}
STEP_BY_SERVER_VERDICT: dict[str, str] = {
    "silent": "The servers do not answer: they are down or cut off. Use the machine's console, not its network.",
    "ok": "The servers see no errors: look at what lies before them (DNS, TLS, load balancer, network).",
    "bad": "The servers count errors too: their logs, by the request ids below, will name the cause.",
}
STEP_BY_REASON: tuple[tuple[str | tuple[str, ...], str], ...] = (
    ("dns_", "The name does not resolve as expected: check the DNS records and the name servers."),
    ("certificate_wrong_host", "The certificate is for another name: check which one the server presents."),
    (
        "certificate_unknown_ca",
        "The certificate's chain is incomplete or its authority unknown: install the full chain.",
    ),
    ("certificate_", "The certificate is not valid, or expires soon: renew it, and reload the servers."),
    ("tls_", "The TLS handshake fails: check certificate, ciphers and the clock."),
)
"""The first step, by the prefix of the most frequent failure reason."""
STEP_BY_SERVICE_REASON: tuple[tuple[str | tuple[str, ...], str], ...] = (
    ("connect_refused", "Nothing listens on the port: check that the process runs, and why it stopped."),
    ("connect_", "No connection is made: check that the machine is up, then firewalls and routes."),
    ("connection_", "The connection breaks during the request: look for crashes, restarts and a proxy's limits."),
    (
        "deadline",
        "It accepts connections but does not answer in time: look for overload, locks and a hanging dependency.",
    ),
    (
        ("json_mismatch", "body_mismatch", "header_mismatch", "answer_mismatch"),
        "It answers, but not what the check expects: compare the example with the check, then look at its data.",
    ),
)
"""Further first steps by failure reason, used only for a user's own service and not for a DynamoDB store."""
STEP_BY_STATUS: tuple[tuple[Container[int], str], ...] = (
    (range(300, 400), "It redirects: look for a changed route or a login page in front of it."),
    ((401, 403), "It refuses the canary: check whether the check's credentials have expired or access rules changed."),
    ((404, 405, 410), "The path is gone: look for a changed route in the service or its proxy."),
    ((429,), "It limits requests: look for a surge of traffic or a lowered limit."),
    ((502, 504), "A proxy answers, but the service behind it does not: check the proxy's backends."),
    ((503,), "It reports that it is unavailable: look for overload, or a load balancer without healthy backends."),
    (range(500, 600), "The service itself answers with an error: read its log from the start of the incident."),
)
"""The first step by HTTP status (RFC 9110 §15.4 to §15.6, RFC 6585 §4)."""
STEPS_BY_CATEGORY: dict[str, tuple[str, ...]] = {
    "latency": (
        "It answers, but too slowly: look at its load and at the latency of its dependencies.",
        "Compare the start of the incident with the last deployment.",
    ),
    "monitoring": (
        "The monitoring has a problem; customers may be well. Check your services by hand meanwhile.",
        "Open Monitoring to see which canary, collector or destination is missing, then run fivenines config check --ask.",
    ),
    "fire_drill": ("This is a test, and nothing is broken. Acknowledge it to show that the page reached you.",),
    "durability": (
        "Stored data is at risk: check that the archive accepts writes and that the nodes have disk space.",
    ),
}
"""The steps for kinds of incident that need not involve failed requests."""


def first_steps(incident: Incident) -> tuple[str, ...]:
    """Return the suggested steps in order: those for the failure reason, then the scope, then the servers' verdict."""
    if incident.folded_into:
        return ("A broader incident has taken it over: follow the link under Evidence.",)
    if incident.state != "open" and incident.may_still_fail:
        return ("It was closed before any request succeeded: check that the service works.",)
    if incident.state != "open":
        return ("Nothing now: it is over. Add a note with the cause, for the report.",)
    if incident.category in STEPS_BY_CATEGORY:
        return STEPS_BY_CATEGORY[incident.category]
    reason, example = incident.main_reason, incident.main_example
    reason_steps = [step for prefix, step in STEP_BY_REASON if reason.startswith(prefix)][:1]
    scope = incident.scope
    if service_title(incident):
        if reason_steps:  # DNS and certificate failures have nothing to do with deployments or databases
            return (*reason_steps, "Confirm the repair with fivenines config check --ask.")
        status = example.status if example and example.status else 0
        reason_steps = [step for prefix, step in STEP_BY_SERVICE_REASON if reason.startswith(prefix)][:1]
        reason_steps = reason_steps or [step for statuses, step in STEP_BY_STATUS if status in statuses][:1]
        if "region" not in scope:
            scope = {"service": "the service"} | {
                key: scope[key] for key in ("service", "zone", "router") if key in scope
            }
    placeholders = {"zone": "the zone", "endpoint": "the endpoint", "table": "the table", **scope}
    server_steps = (
        [STEP_BY_SERVER_VERDICT[incident.servers.verdict]] if incident.servers.verdict in STEP_BY_SERVER_VERDICT else []
    )
    return (
        *reason_steps,
        *(step.format_map(placeholders) for step in STEPS_BY_SCOPE[_scope_kind(scope)]),
        *server_steps,
    )


def _scope_kind(scope: Mapping[str, str]) -> str:
    """Return the key of :data:`STEPS_BY_SCOPE` that describes ``scope`` most narrowly."""
    if "zone" in scope and "endpoint" in scope:
        return "zone endpoint"
    if "zone" in scope and "service" in scope:
        return "zone service"
    order = (
        "version",
        "from",
        "node",
        "router",
        "observer",
        "observer_zone",
        "partition",
        "table",
        "endpoint",
        "service",
        "zone",
        "operation",
        "region",
    )
    return next((kind for kind in order if kind in scope), "region")
